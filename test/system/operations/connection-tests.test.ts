import { cp, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";

const ruleset = (port: number) => `kind: Ruleset
name: db
scope: role=db
rules:
  - name: sql
    peers: [{ workloads: role=web }]
    entries: [{ protocol: tcp, ports: ["${port}"] }]
`;
const TESTS = `kind: ConnectionTests
name: db
tests:
  - { from: role=web, to: db-1, allowed: [5432/tcp], denied: [22/tcp] }
  - { from: outside, to: role=db, allowed: [] }
`;

let plane: ControlPlane;
let directory = "";

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-tests-"));
  plane = await ControlPlane.start({
    workloads: ["web-1", "db-1"],
    settings: { agent: { args: ["--fallback-ports", ""] } },
  });
  await plane.must(["workload", "admit", "web-1", ...ADMITTED, "role=web"]);
  await plane.must(["workload", "admit", "db-1", ...ADMITTED, "role=db"]);
  // The tests match no workload yet, so they only warn.
  const why = ["--override", "it is not finished"];
  await plane.must(["apply", "-f", "-", ...why], `${ruleset(1)}---\n${TESTS}`);
  await plane.synced(2);
  await plane.must(["apply", "-f", "-"], ruleset(5432));
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

describe("connection tests", () => {
  const refused = async (args: readonly string[], stdin = "") => {
    const { code, stderr } = await plane.ringwall(args, stdin);
    expect({ args, code, stderr }).toMatchObject({ code: 3 });
    expect(stderr).toContain("error[test-failed]");
    expect(stderr).toContain('--override "why"');
    return stderr;
  };

  it("block apply, rollback, label, delete and plan when the change breaks them", {
    tags: "core",
  }, async () => {
    expect(await refused(["apply", "-f", "-"], ruleset(5433))).toContain(
      "5432/tcp does not pass from web-1 to db-1: no rule allows it; nearest is",
    );
    await refused(["rollback", "--to", "1", "--yes"]);
    await refused(["label", "web-1", "role=app"]);
    await refused(["delete", "ruleset", "db"]);
    const at = ["--gateway", "site", "--env", "prod"];
    const repo = join(directory, "live");
    await plane.must(["pull", "--repo", repo, ...at]);
    const changed = join(directory, "changed");
    await cp(repo, changed, { recursive: true });
    const folder = join(changed, "gateways/site/resources/policy/ruleset/db");
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, "ruleset.yaml"), ruleset(22));
    await refused(["plan", "--repo", changed, ...at]);
    const said = await refused(["apply", "--repo", changed, "--env", "prod"]);
    expect(said).toContain("changed/gateways/site/resources/tests/connection-tests/db/");
    const tested = await plane.ringwall(["test", "--repo", changed, "--env", "prod"]);
    expect(tested.code).toBe(1);
    expect(tested.stdout).toContain("22/tcp passes from web-1 to db-1: allowed by ruleset");
  });

  it("are checked even if no host is enforced, and an override is recorded in the history", {
    tags: "core",
  }, async () => {
    expect(await plane.must(["test", "--rules-only"])).toContain("2 tests: all passed");
    expect(await plane.ringwall(["test"])).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/db-1 is in visibility mode; the test passes once 1 workload/),
    });
    const expects = (verdict: string) =>
      plane.ringwall(["explain", "web-1", "db-1", "22/tcp", "--expect-verdict", verdict]);
    expect((await expects("allowed")).code).toBe(0);
    expect((await expects("denied")).code).toBe(1);
    const why = ["--override", "until the move is over"];
    await plane.must(["apply", "-f", "-", ...why], ruleset(22));
    expect(await plane.must(["history"])).toContain("(override: until the move is over)");
    expect((await plane.ringwall(["test", "--rules-only"])).code).toBe(1);
  });

  it("cover outbound rules, as do explain, matrix, plan and lint", async () => {
    const outbound = `kind: Ruleset
name: web
scope: role=web
outbound:
  - { name: sql, peers: [{ workloads: role=db }], entries: [{ protocol: tcp, ports: [5432] }] }
  - { name: tunnel, peers: [{ cidr: 203.0.113.0/24 }], entries: [{ protocol: gre }] }
`;
    const tests = `kind: ConnectionTests
name: web
tests:
  - { from: role=web, to: 198.51.100.0/24, denied: [gre, 443/tcp] }
`;
    await plane.must(["apply", "-f", "-"], [ruleset(5432), outbound, tests].join("---\n"));
    expect(
      await refused(["apply", "-f", "-"], outbound.replace("203.0.113.0/24", "0.0.0.0/0")),
    ).toContain("gre passes from web-1 to 198.51.100.0/24");
    const explained = await plane.must(["explain", "web-1", "198.51.100.1", "gre", "--json"]);
    expect(JSON.parse(explained)).toMatchObject({
      deniedBy: { end: "source", closedBy: ["web"] },
      outbound: { workload: "web-1", allowed: false },
    });
    const matrix = await plane.must(["matrix"]);
    expect(matrix).toMatch(/^web +203\.0\.113\.0\/24 +all +gre$/m);

    await plane.must(["mode", "web-1", "enforced", "--expect-closed", "1"]);
    const at = ["--gateway", "site", "--env", "prod"];
    const repo = join(directory, "outbound");
    await plane.must(["pull", "--repo", repo, ...at]);
    const folder = join(repo, "gateways/site/resources/policy/ruleset/guard");
    await mkdir(folder, { recursive: true });
    const guard = `kind: Ruleset
name: guard
tier: admin
scope: role=web
outbound:
  - { peers: [{ cidr: 203.0.0.0/16 }], entries: [{ protocol: any }] }
`;
    await writeFile(join(folder, "ruleset.yaml"), guard);
    const plan = await plane.ringwall([
      "plan",
      "--repo",
      repo,
      ...at,
      "--fail-on",
      "opens-outside",
    ]);
    expect(plan.code).toBe(1);
    expect(plan.stdout).toContain("to addresses outside the fleet");
    const lint = await plane.ringwall(["lint", "repo", repo, "--env", "prod"]);
    expect(lint.code).toBe(0);
    for (const { stderr } of [plan, lint]) expect(stderr).toContain("warning[rule-shadowed]");
  });
});
