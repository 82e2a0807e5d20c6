import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { describe, expect, it, onTestFinished } from "vitest";
import { runAsTyped } from "../../support/cli/run-as-admin.ts";
import { ControlPlane, type PlaneOptions } from "../../support/plane/control-plane.ts";
import { ADMITTED, rules, settle, WORKLOADS } from "../../support/plane/estate.ts";

const DEADLINE_MS = 120_000;

/** Starts the test fleet, which is enforced. db-1's agent has a process of its own. */
async function startFleet(options: PlaneOptions = {}) {
  const plane = await ControlPlane.start({ workloads: ["web-1", "web-2"], ...options });
  onTestFinished(() => plane.close());
  const estate = join(plane.directory, "db.json");
  const entry = { workload: "db-1", addresses: ["10.30.1.1"], example: !plane.hasRealHosts };
  await writeFile(estate, JSON.stringify([entry]));
  const stateDir = join(plane.directory, "db");
  const db = await plane.add("agent", [
    "--estate",
    estate,
    "--state-dir",
    stateDir,
    "--backend",
    "file",
  ]);
  await settle(plane);
  const script = () => readFile(join(stateDir, "db-1", "ringwall.nft"), "utf8");
  await eventually(
    "db-1 has its peers",
    script,
    (text) => /10\.30\.0\.[12].*10\.30\.0\.[12]/s.test(text),
    DEADLINE_MS,
  );
  const run = (line: string, stdin?: string) => plane.asTyped(line.split(" "), stdin);
  const shows = (state: string) =>
    eventually(
      `db-1 is ${state}`,
      () => plane.must(["get", "workloads", "db-1"]),
      (text) => text.includes(state),
      DEADLINE_MS,
    );
  const stopDb = async () => {
    await db.stop();
    await shows("OFFLINE");
  };
  return { plane, db, run, script, stopDb };
}

/** Returns how long a failed command says that it has waited. */
const secondsOf = (stderr: string) => Number(/after ([\d.]+) s/.exec(stderr)?.[1]);

describe("a change without flags", { timeout: 300_000 }, () => {
  it("says that it is stored, and exits with 0 only once the host has it", async () => {
    const { db, plane, run, script, stopDb } = await startFleet();
    await stopDb();
    expect(await run("apply - --dry-run", rules(5433))).toMatchObject({ code: 0 });
    expect(await run("apply - --no-wait", rules(5433))).toMatchObject({ code: 0 });

    const file = join(plane.directory, "rules.yaml");
    await writeFile(file, rules(5434));
    const applying = runAsTyped(plane, ["apply", file], { columns: 80 });
    const [repeated, failed] = await Promise.all([applying, run("label web-2 role=batch")]);
    for (const { code, stderr } of [repeated, failed]) {
      expect(stderr).toContain("db-1: offline");
      expect(code).toBe(7);
    }
    expect(repeated.output).toMatch(
      /^stored; .*\r.{4}waiting \(\d+ of 30 s\): 1 workload to go: db-1\r/ms,
    );
    expect(failed.stderr.match(/^waiting /gm)?.length).toBeLessThanOrEqual(4);
    expect(await run("apply - --wait=2", rules(5434))).toMatchObject({ code: 7 });

    db.start();
    expect(await run("apply - --wait=120", rules(5434))).toMatchObject({ code: 0 });
    expect(await run("apply -", rules(5435))).toMatchObject({ code: 0 });
    expect(await script()).toContain("5435");
  });

  it("fails for a host that still runs an enforced policy, and only warns of one that does not", async () => {
    const { db, run, stopDb } = await startFleet();
    await stopDb();
    for (const _try of [1, 2])
      expect(await run("mode db-1 visibility --wait=2")).toMatchObject({ code: 7 });
    db.start();
    expect(await run("mode db-1 visibility --wait=120")).toMatchObject({ code: 0 });
    await stopDb();
    expect(await run("apply - --wait=86400", rules(5433))).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("the change has not reached 1 unenforced workload: db-1"),
    });
    expect(await run("quarantine db-1 --cut-infrastructure --wait=2")).toMatchObject({ code: 7 });
  });

  it("fails early for an enforced workload without an agent, behind a thousand unenforced ones", async () => {
    const { plane, run } = await startFleet();
    const ids = [...Array.from({ length: 1100 }, (_, index) => `a-${index}`), "z-1"];
    await plane.operator.reportAll(
      ids.map((id) => ({ id, labels: { role: "db" }, addresses: [] })),
    );
    const warned = await run("apply -", rules(5433));
    expect(warned.stderr).toContain("has not reached 1101 unenforced workloads");
    expect(warned.code).toBe(0);
    for (const [line, stdin] of [
      ["mode z-1 enforced"],
      ["mode z-1 enforced"],
      ["apply -", rules(5434)],
    ]) {
      const { code, stderr } = await run(line, stdin);
      expect(stderr).toContain("z-1: offline (enforced, but it has never had an agent)");
      expect(secondsOf(stderr)).toBeLessThan(30);
      expect(code).toBe(7);
    }
    expect(await run("mode z-1 visibility")).toMatchObject({ code: 0 });
  });

  it("fails early for an enforced host with the file backend, if the change concerns it", async () => {
    const { run } = await startFleet({ hasRealHosts: true });
    for (const _try of [1, 2]) {
      const { code, stderr } = await run("apply - --wait=86400", rules(5433));
      expect(stderr).toContain("db-1: not enforcing (the agent only writes its rules to a file");
      expect(code).toBe(7);
    }
    const group = "kind: AddressGroup\nname: unused\ncidrs: [10.1.0.0/16]\n";
    expect(await run("apply -", group)).toMatchObject({ code: 0 });
    expect(await run("mode db-1 simulation")).toMatchObject({ code: 0 });
    expect(await run("apply -", rules(5434))).toMatchObject({ code: 0 });
  });

  it("leaves time to confirm, and does not report a commit that was rolled back", async () => {
    const { db, plane, run, stopDb } = await startFleet();
    await stopDb();
    const cut = await run("apply - --confirm-within=30s --wait=86400", rules(5433));
    expect(cut.stderr).toContain("db-1: offline");
    expect(await run("confirm --wait=2")).toMatchObject({
      code: 7,
      stderr: expect.stringMatching(/commit \d+ is confirmed, but has not converged/),
    });

    const applying = run("apply - --confirm-within=1h --wait=600", rules(5434));
    const reject = () => plane.ringwall(["confirm", "--reject"]);
    await eventually("the rejection", reject, ({ code }) => code === 0, DEADLINE_MS);
    db.start();
    const { code, stdout, stderr } = await applying;
    expect(stderr).toMatch(/commit \d+ was rolled back in commit \d+/);
    expect(stdout).not.toContain("converged");
    expect(code).toBe(7);
  });

  it("agent revoke ignores a host that lags for another reason", async () => {
    const { plane, run, stopDb } = await startFleet();
    await plane.operator.report({
      id: "batch-1",
      labels: { role: "batch" },
      addresses: ["10.30.2.1"],
    });
    await stopDb();
    await plane.must(["apply", "-"], rules(5433));
    expect(await run("agent revoke batch-1")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("no host lists batch-1 as a peer"),
    });
    expect(await run("agent revoke web-1 --wait=2")).toMatchObject({ code: 7 });
  });

  it("leases lift ends once the peers have dropped the silent hosts", async () => {
    const environment = { RINGWALL_HEARTBEAT_MS: "1000", RINGWALL_STALE_AFTER_MS: "6000" };
    const workloads = [...WORKLOADS.filter((id) => id !== "db-1"), "web-3"];
    const plane = await ControlPlane.start({
      workloads,
      settings: { "control-plane": { environment } },
    });
    onTestFinished(() => plane.close());
    const stateDir = join(plane.directory, "db");
    const estate = join(plane.directory, "db.json");
    await writeFile(
      estate,
      JSON.stringify([{ workload: "db-1", addresses: ["10.30.1.1"], example: true }]),
    );
    await plane.add("agent", ["--estate", estate, "--state-dir", stateDir, "--backend", "file"]);
    for (const id of [...workloads, "db-1"])
      await plane.must([
        "workload",
        "admit",
        id,
        ...ADMITTED,
        "app=shop",
        `role=${id.slice(0, -2)}`,
      ]);
    await plane.must(["apply", "-", "--wait=120"], rules(5432));
    const script = () => readFile(join(stateDir, "db-1", "ringwall.nft"), "utf8");
    await eventually(
      "db-1 has its peers",
      script,
      (text) => text.includes("10.30.0."),
      DEADLINE_MS,
    );
    await plane.process("agent").kill();
    const show = () => plane.must(["leases", "show"]);
    await eventually("a freeze", show, (text) => text.includes("held back"), DEADLINE_MS);
    const { code, output } = await runAsTyped(plane, ["leases", "lift", "--reason", "retired"]);
    expect(code, output).toBe(0);
    expect(await script()).not.toContain("10.30.0.");
  });
});
