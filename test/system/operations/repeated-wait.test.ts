import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { documentPath, GitRepo } from "../../support/cli/git-repo.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED, rules, settle } from "../../support/plane/estate.ts";
import type { ServiceProcess } from "../../support/plane/service-process.ts";

let plane: ControlPlane;
/** The agent of db-1. The web servers' agents keep running. */
let db: ServiceProcess;
let commits = 0;

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: ["web-1", "web-2"] });
  const estate = join(plane.directory, "db.json");
  await writeFile(
    estate,
    JSON.stringify([{ workload: "db-1", addresses: ["10.30.1.1"], example: true }]),
  );
  const stateDir = join(plane.directory, "db");
  db = await plane.add("agent", ["--estate", estate, "--state-dir", stateDir, "--backend", "file"]);
  await settle(plane);
  await plane.must(["workload", "admit", "printer", ...ADMITTED, "role=printer"]);
}, 240_000);

afterAll(() => plane?.[Symbol.asyncDispose](), 60_000);

const ruleset = (name: string, role: string, port: number, enabled = true) => `kind: Ruleset
name: ${name}
enabled: ${enabled}
scope: role=${role}
rules:
  - name: in
    peers: [{ cidr: 10.98.0.0/16 }]
    entries: [{ protocol: tcp, ports: ["${port}"] }]
`;

const apply = (text: string, seconds: number) =>
  plane.ringwall(["apply", "-f", "-", `--wait=${seconds}`], text);

const forWeb = () => ruleset("for-web", "web", 9000 + commits);

async function commitForWeb(): Promise<void> {
  commits += 1;
  await plane.must(["apply", "-f", "-", "--wait=60"], forWeb());
}

/** Runs `work` while db-1 has no agent. */
async function withoutDb(work: () => Promise<void>): Promise<void> {
  const list = () => plane.must(["get", "workloads", "db-1"]);
  const isShownAs = (state: string) =>
    eventually(`db-1 is ${state}`, list, (text) => text.includes(state), 60_000);
  await db.stop();
  try {
    await isShownAs("OFFLINE");
    await work();
  } finally {
    db.start();
    await isShownAs("SYNCED");
  }
}

/** Repeats a command, because one that is cut short on a busy machine may name no workload yet. */
async function expectDbPending(run: () => ReturnType<typeof apply>): Promise<void> {
  const { code, stderr } = await eventually(
    "the command succeeds or names db-1",
    run,
    ({ code, stderr }) => code === 0 || stderr.includes("db-1: offline"),
    60_000,
  );
  expect(code, stderr).toBe(7);
  expect(stderr).not.toContain("web-1: ");
}

describe("--wait, after someone else has committed", { timeout: 240_000 }, () => {
  it("fails for a host that lacks the documents, until it has them", async () => {
    await withoutDb(async () => {
      await expectDbPending(() => apply(rules(5433), 1));
      await commitForWeb();
      await expectDbPending(() => apply(rules(5433), 1));
    });
    expect(await apply(rules(5433), 60)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("converged: the documents are in force"),
    });
  });

  it("fails for an unchanged document beside a changed one, after more commits than a gateway tracks", async () => {
    await plane.must(["apply", "-f", "-", "--wait=60"], ruleset("extra", "db", 7000));
    const disabled = ruleset("extra", "db", 7000, false);
    await withoutDb(async () => {
      await plane.must(["apply", "-f", "-"], disabled);
      for (let round = 0; round < 34; round += 1) await commitForWeb();
      await expectDbPending(() => {
        commits += 1;
        return apply(`${disabled}---\n${forWeb()}`, 1);
      });
    });
  });

  it.each([
    ["mode db-1 simulation", "mode db-1 enforced"],
    ["quarantine db-1 --cut-infrastructure", "quarantine db-1 --release"],
    ["label db-1 role=web", "label db-1 role=db"],
  ])("fails for a repeated `%s`", async (line, undo) => {
    await withoutDb(async () => {
      await plane.must(line.split(" "));
      await plane.must(["label", "printer", `round=r${line.length}`]);
      await expectDbPending(() => plane.ringwall([...line.split(" "), "--wait=1"]));
    });
    await plane.must(undo.split(" "));
  });

  it("fails for a repeated rollback", async () => {
    const { head } = JSON.parse(await plane.must(["status", "--json"]));
    const rollback = ["rollback", "--to", `${head.sequence}`, "--yes"];
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5440));
    await withoutDb(async () => {
      await plane.must(rollback);
      await plane.must(["apply", "-f", "-"], ruleset("for-web", "web", 8999));
      await plane.must(rollback);
      await expectDbPending(() => plane.ringwall([...rollback, "--wait=1"]));
    });
  });

  it("fails for a silent host that the documents concern, if the command only checks", async () => {
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5441));
    await withoutDb(async () => {
      await expectDbPending(() => apply(rules(5441), 1));
      commits += 1;
      expect(await apply(`${rules(5441)}---\n${forWeb()}`, 60)).toMatchObject({ code: 0 });
    });
  });

  it("counts a workload that never had an agent only if the command commits nothing", async () => {
    const forPrinter = ruleset("for-printer", "printer", 631);
    await plane.must(["apply", "-f", "-"], forPrinter);
    await plane.must(["mode", "printer", "enforced"]);
    commits += 1;
    const both = `${forPrinter}---\n${forWeb()}`;
    expect(await apply(both, 60)).toMatchObject({ code: 0 });
    expect(await apply(both, 3)).toMatchObject({ code: 7 });
    await plane.must(["mode", "printer", "visibility", "--wait=60"]);
    expect(await apply(both, 60)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("not reached 1 unenforced workload: printer"),
    });
  });

  it("fails for a document that a repo has deleted", async () => {
    const repo = GitRepo.create(join(plane.directory, "repo"), "team", ["prod"]);
    const applyRepo = (seconds: number) =>
      plane.ringwall([
        "apply",
        "--repo",
        repo.root,
        "--env",
        "prod",
        "--allow-destructive",
        `--wait=${seconds}`,
      ]);
    repo.put(documentPath("ruleset", "team-web"), ruleset("team-web", "web", 7001));
    repo.put(documentPath("ruleset", "team-db"), ruleset("team-db", "db", 7002));
    repo.commit();
    expect(await applyRepo(60)).toMatchObject({ code: 0 });
    await withoutDb(async () => {
      repo.put(documentPath("ruleset", "team-db"), undefined);
      repo.commit();
      await expectDbPending(() => applyRepo(1));
      await commitForWeb();
      await expectDbPending(() => applyRepo(1));
    });
    expect(await applyRepo(60)).toMatchObject({ code: 0 });
  });

  it("succeeds although a host lacks another repo's deletion", async () => {
    const [mine, theirs] = ["mine", "theirs"].map((name) =>
      GitRepo.create(join(plane.directory, name), name, ["prod"]),
    );
    const applyRepo = (repo: GitRepo, ...flags: string[]) =>
      plane.must(["apply", ...repo.options, "--allow-destructive", ...flags]);
    mine.put(documentPath("ruleset", "mine"), ruleset("mine", "web", 7003));
    theirs.put(documentPath("ruleset", "theirs-web"), ruleset("theirs-web", "web", 7004));
    theirs.put(documentPath("ruleset", "theirs-db"), ruleset("theirs-db", "db", 7005));
    for (const repo of [mine, theirs]) await applyRepo(repo, "--wait=60");
    await withoutDb(async () => {
      theirs.put(documentPath("ruleset", "theirs-db"), undefined);
      await applyRepo(theirs);
      await applyRepo(mine, "--wait=60");
    });
  });

  it("succeeds although a host lacks other documents", async () => {
    await commitForWeb();
    await withoutDb(async () => {
      await plane.must(["apply", "-f", "-"], rules(5442));
      expect(await apply(forWeb(), 60)).toMatchObject({ code: 0 });
      await commitForWeb();
      await commitForWeb();
    });
  });
});
