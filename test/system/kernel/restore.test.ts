import { createTestPerson, eventually } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { awaitConvergence } from "../../support/kernel/convergence.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { restoreStore } from "../../support/plane/restore.ts";
import { kernelSuite } from "./kernel-suite.ts";

const POLL = { timeout: 90_000, interval: 250 };
const [ALLOWED, DENIED] = [5432, 2222];
const SILENT_MS = 700;

const ruleset = (name: string, peer: string, match: string) =>
  `kind: Ruleset\nname: ${name}\nscope: role=db\nrules:\n  - peers: [{ ${peer} }]\n    ${match}\n`;
const port = (number: number) => `entries: [{ protocol: tcp, ports: ["${number}"] }]`;
const DB_RULES = ruleset("db", "cidr: 10.20.0.0/16", port(ALLOWED));

// `web` has no agent, so only the rules of `db` stop it.
kernelSuite("restores and rollbacks, with real packets", () => {
  let lab: Lab;
  let plane: ControlPlane;
  let archive: string;

  const reach = (port: number) => lab.probe("web", "db", port, SILENT_MS);
  const messages = async (): Promise<string[]> =>
    (await lab.json("history")).commits.map(({ message }: { message: string }) => message);
  const untilState = (state: AgentState) =>
    eventually(
      "the state of db",
      () => plane.operator.state("db"),
      (found) => found === state,
      POLL.timeout,
    );

  /** Waits until `db` has the latest commit, by applying a file that is already there. */
  const converge = () => lab.apply(DB_RULES, "--wait=60");

  async function enforce(): Promise<void> {
    await plane.must(["mode", "db", "enforced"]);
    await awaitConvergence(plane, ["db"]);
    expect(await reach(DENIED)).toBe("silent");
    await untilState(AgentState.SYNCED);
  }

  beforeAll(async () => {
    lab = await Lab.start({
      hosts: {
        db: { addresses: ["10.20.5.11/24"], labels: "role=db" },
        web: { addresses: ["10.20.7.7/24"] },
      },
      ports: [ALLOWED, DENIED].map((port) => ({ protocol: "tcp", port })),
      documents: DB_RULES,
    });
    plane = lab.plane;
    archive = lab.file("archive");
    await plane.operator.report({ id: "web", labels: { role: "web" }, addresses: ["10.20.7.7"] });
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("does not roll back a commit that was confirmed after the backup", async () => {
    // On a slow machine the rollback can come before the confirmation. Then allow more time.
    for (let seconds = 10; ; seconds *= 2) {
      await plane.must(["mode", "db", "enforced", `--confirm-within=${seconds}s`]);
      const { stderr } = await plane.ringwall(["backup", archive]);
      const deadline = (await lab.json("status")).waiting?.confirmBy;
      if ((await plane.ringwall(["confirm"])).code !== 0) continue;
      expect(stderr).toMatch(/commit \d+ awaits confirmation/);
      await expect.poll(() => Date.now(), POLL).toBeGreaterThan(Date.parse(deadline));
      break;
    }
    await converge();
    expect(await reach(DENIED)).toBe("silent");

    for (const newMachine of [false, true]) {
      const printed = await restoreStore(plane, archive, { newMachine });
      await expect.poll(async () => (await messages())[0], POLL).toMatch(/^(suspend|take back)/);
      await untilState(AgentState.SYNCED);
      await converge();
      expect(await reach(DENIED)).toBe("silent");
      expect((await messages())[0]).toContain(newMachine ? "may have been" : "was confirmed");
      expect(printed).toMatch(/awaits confirmation.*waits for `ringwall confirm`/);
      expect(await plane.must(["status"])).toContain("restored from a backup");
      expect((await lab.json("status")).waiting).toMatchObject({ suspended: true });
    }
    await plane.must(["confirm"]);
    expect((await lab.json("status")).waiting).toBeNull();
  }, 480_000);

  it("keeps a quarantine that was made after the backup, or names it", {
    tags: "core",
    timeout: 480_000,
  }, async () => {
    await enforce();
    await plane.must(["backup", archive]);
    const accept = ["accept-state", "--expect-commits", `${(await messages()).length}`];
    await plane.must(["quarantine", "web"]);
    // A late answer looks like a drop, and a host that still lacks the quarantine would not be HELD.
    await awaitConvergence(plane, ["db"]);
    expect(await reach(ALLOWED)).toBe("silent");

    await restoreStore(plane, archive);
    await untilState(AgentState.HELD);
    expect(await plane.must(accept)).toContain("still quarantined: web");
    await untilState(AgentState.SYNCED);
    expect(await reach(ALLOWED)).toBe("silent");

    await restoreStore(plane, archive, { newMachine: true });
    await untilState(AgentState.HELD);
    const refused = await plane.ringwall(accept);
    expect(refused.code).toBe(6);
    expect(refused.stderr).toContain("web would be released from quarantine");
    expect(await reach(ALLOWED)).toBe("silent");
    await plane.must(["quarantine", "web"]);
    const again = ["accept-state", "--expect-commits", `${(await messages()).length}`];
    const { stdout } = await plane.ringwall([...again, "--expect-regained", "1", "--json"]);
    expect(JSON.parse(stdout)).toMatchObject({ released: [], quarantined: ["web"] });
    await untilState(AgentState.SYNCED);
    expect(await reach(ALLOWED)).toBe("silent");

    await plane.must(["quarantine", "web", "--release"]);
    await expect.poll(() => reach(ALLOWED), POLL).toBe("open");
  });

  it("delivers a quarantine to a host that lacks a commit that was rolled back", async () => {
    await enforce();
    const author = ["--context", await createTestPerson(plane.nats.url, "ann", "author")];
    await lab.host("db").stopAgent();
    const service = `kind: Service\nname: ssh\n${port(DENIED)}\n`;
    const opens = ruleset("opens", "cidr: 10.20.0.0/16", "services: [ssh]");
    await plane.must(
      ["apply", "-f", "-", ...author, "--confirm-within=8s"],
      `${service}---\n${opens}`,
    );
    const isOver = async () => (await lab.json("status")).waiting?.problem !== "";
    await expect.poll(isOver, POLL).toBe(true);
    await plane.must(["quarantine", "web"]);
    lab.host("db").startAgent();
    await expect.poll(() => reach(ALLOWED), POLL).toBe("silent");
    await untilState(AgentState.SYNCED);

    await plane.must(["quarantine", "web", "--release"]);
    await expect.poll(() => reach(ALLOWED), POLL).toBe("open");
    expect(await reach(DENIED)).toBe("silent");
  }, 480_000);
});
