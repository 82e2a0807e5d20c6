/** `ringwall allow` on a real control plane. test/system/kernel has the packets. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { api } from "@ringwall/bus";
import { EXIT_CODES } from "@ringwall/cli";
import { runCli } from "@ringwall/cli/testing";
import { AgentState } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { runOvertaken } from "../../support/chaos/overtaken-command.ts";
import { documentPath, GitRepo } from "../../support/cli/git-repo.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { rules, settle, WORKLOADS } from "../../support/plane/estate.ts";
import { recordFlows } from "../../support/plane/recorded-flows.ts";
import { restoreStore } from "../../support/plane/restore.ts";

const { refused, denied, invalid } = EXIT_CODES;
const POLL = { timeout: 90_000, interval: 250 };
const APPLY = ["apply", "-f", "-"];
const NO_OUTBOUND = "kind: Ruleset\nname: web-out\nscope: role=web\noutbound: []\n";
const NEEDS_GRANT = `kind: ConnectionTests
name: needs
tests: [{ from: { workload: web-1 }, to: { workload: db-1 }, allowed: [5432/tcp] }]
`;

let plane: ControlPlane;

beforeEach(async () => {
  plane = await ControlPlane.start({ workloads: WORKLOADS });
  await settle(plane);
}, 240_000);

afterEach(() => plane?.close());

const json = async (...args: string[]) => JSON.parse(await plane.must([...args, "--json"]));
const asking = (from: string, to: string, time = "1h") => [
  "allow",
  from,
  to,
  "--for",
  time,
  "-m",
  "OPS-12",
];
const allow = async (from: string, to: string, time?: string) =>
  (await json(...asking(from, to, time))).grant;
const grants = async () => (await json("get", "grants")).grants;
const ids = async () => (await grants()).map(({ id }) => id);
const rulesets = async () => (await json("get", "rulesets")).rulesets.map(({ name }) => name);
const messages = async () =>
  (await api(plane.bus).call("config.commits", {})).commits.map(({ message }) => message);
const untilDeleted = (id: string) => expect.poll(rulesets, POLL).not.toContain(`grant.${id}`);
const script = () => readFile(join(plane.directory, "agents", "db-1", "ringwall.nft"), "utf8");
const says = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });
const asAdmin = () => ["--context", plane.nats.keysOf("admin"), "--nats-url", plane.nats.url];

describe("a grant", { timeout: 240_000 }, () => {
  it("ends independently of two others, beside a commit that awaits confirmation", async () => {
    const first = await allow("192.0.2.1", "db-1:5432");
    const early = await allow("192.0.2.9", "db-1:5432");
    await plane.must([...APPLY, "--confirm-within=1h"], rules(5433));
    const second = await allow("192.0.2.2", "role=db:5432");
    const third = await allow("192.0.2.3", "db-1:5432");
    await plane.must(["delete", "grant", early.id]);
    expect(await allow("192.0.2.2", "role=db:5432", "3s")).toMatchObject({ id: second.id });
    await untilDeleted(second.id);
    expect((await ids()).sort()).toEqual([first.id, third.id].sort());

    await plane.must(["confirm", "--reject", "--wait=60"]);
    expect((await ids()).sort()).toEqual([first.id, third.id].sort());
    await plane.must([...APPLY, "--confirm-within=1h"], rules(5434));
    await allow("192.0.2.1", "db-1:5432", "1s");
    await untilDeleted(first.id);
    expect(await ids()).toEqual([third.id]);
    await allow("192.0.2.3", "db-1:5432", "1s");
    await untilDeleted(third.id);
    await plane.must(["confirm", "--wait=60"]);
    expect(await script()).not.toContain("192.0.2.");
  });

  it("is listed, extended and ended early, although a flow and a test use it", async () => {
    await plane.must(APPLY, `${rules(5433)}---\n${NO_OUTBOUND}`);
    // A clock that is ahead by less than a signature allows.
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 50_000, shouldAdvanceTime: true });
    const grant = await allow("web-1", "db-1:5432").finally(() => vi.useRealTimers());
    expect(Date.parse(grant.expires)).toBeLessThanOrEqual(Date.now() + 3_600_000);
    expect(grant.rulesets).toEqual([`grant.${grant.id}`, `grant.${grant.id}.out`]);
    await plane.must(["explain", "web-1", "db-1:5432", "--expect-verdict=allowed"]);
    await plane.must(["explain", "web-2", "db-1:5432", "--expect-verdict=denied"]);
    const { expires } = await allow("web-1", "db-1:5432/tcp", "2h");
    expect(Date.parse(expires)).toBeGreaterThan(Date.parse(grant.expires));
    const listed = { ...grant, expires, from: "web-1", to: "db-1", why: "OPS-12", author: "admin" };
    expect(await grants()).toEqual([listed]);

    await recordFlows(plane.bus);
    await plane.must(APPLY, NEEDS_GRANT);
    await plane.must(["delete", "ruleset", `grant.${grant.id}`]);
    expect(await rulesets()).toEqual(["to-db", "to-web", "web-out"]);
    await plane.must(["delete", "connection-tests", "needs"]);
    const ssh = await allow("192.0.2.1", "db-1:22");
    expect(await plane.ringwall(["delete", "grant", ssh.id])).toMatchObject({ code: 0 });
    await allow("web-2", "db-1:5432");
    await plane.must(["workload", "deregister", "web-2", "--override", "test"]);
    expect(await rulesets()).toEqual(["to-db", "to-web", "web-out"]);
  });

  it("is neither revived nor removed by a rollback, unless that takes back its commit", async () => {
    const ended = await allow("192.0.2.1", "db-1:5432");
    await allow("192.0.2.2", "db-1:5432", "2h");
    const { commit } = await json(...asking("192.0.2.9", "db-1:5432", "3h"));
    await plane.must(APPLY, rules(5433));
    await allow("192.0.2.2", "db-1:5432", "1h");
    await allow("192.0.2.3", "db-1:5432");
    await plane.must(["delete", "grant", ended.id]);
    const before = await grants();
    expect(await plane.must(["rollback", "--yes"])).toContain("nothing to restore");
    await plane.must(["rollback", "--to", `${commit.sequence}`, "--yes", "--wait=60"]);
    expect(await script()).not.toContain("5433");
    expect(await grants()).toEqual(before);

    await allow("192.0.2.4", "db-1:5432");
    await plane.must(["rollback", "--yes"]);
    expect(await grants()).toEqual(before);
    await plane.must([
      "rollback",
      "--commit",
      `${commit.sequence}`,
      "--yes",
      "--confirm-within=1h",
    ]);
    await plane.must(["confirm", "--reject"]);
    expect(await grants()).toEqual(before.slice(0, 2));

    const brief = await allow("192.0.2.5", "db-1:5432", "10s");
    await plane.must(APPLY, rules(5434));
    await untilDeleted(brief.id);
    await plane.must(["rollback", "--yes", "--wait=60"]);
    expect(await script()).not.toContain("5434");
  });

  it("stays ended or shortened after a restore", async () => {
    const archive = join(plane.directory, "archive");
    const ended = await allow("192.0.2.1", "db-1:5432");
    await allow("192.0.2.2", "db-1:5432", "2h");
    await allow("192.0.2.3", "db-1:5432", "3h");
    await plane.must(["backup", archive]);
    await allow("192.0.2.1", "db-1:5432", "4h");
    await allow("192.0.2.2", "db-1:5432", "1h");
    await plane.must(["delete", "grant", ended.id, "--wait=60"]);
    const deadlines = async () => (await grants()).map(({ id, expires }) => [id, expires]);
    const before = await deadlines();

    await restoreStore(plane, archive);
    await expect.poll(() => plane.operator.state("db-1"), POLL).toBe(AgentState.HELD);
    await plane.must(["accept-state", "--expect-commits", `${(await messages()).length}`]);
    expect(await deadlines()).toEqual(before);
    await expect.poll(() => plane.operator.state("db-1"), POLL).toBe(AgentState.SYNCED);
    expect(await script()).not.toContain("192.0.2.1");
    await plane.must([...asking("192.0.2.1", "db-1:5432"), "--wait=60"]);
    expect(await script()).toContain("192.0.2.1");
  });

  it("is no drift, and no file or repo adopts, removes or revives it", async () => {
    const repo = GitRepo.create(join(plane.directory, "repo"), "shop", ["prod"]);
    const run = (command: string, ...flags: string[]) =>
      plane.ringwall([command, ...repo.options, ...flags]);
    const ordinary = NO_OUTBOUND.replace("web-out", "grant.0badcafe").replace("web", "none");
    await plane.must(APPLY, ordinary);
    const [kept, ended] = [await allow("web-1", "db-1:80"), await allow("web-2", "db-1:80")];
    const copy = await plane.must(["get", "rulesets", `grant.${ended.id}`, "-o", "yaml"]);
    expect(await run("pull", "--yes")).toMatchObject({ code: 0 });
    repo.commit();
    expect(repo.git("ls-files").match(/grant\.\w+/g)).toEqual(["grant.0badcafe"]);
    expect(await run("apply", "--prune")).toMatchObject({ code: 0 });
    await plane.must(["delete", "grant", ended.id]);
    await allow("192.0.2.1", "db-1:80");
    expect(await run("verify")).toMatchObject({ code: 0 });
    expect(await run("pull", "--drift")).toMatchObject({ code: 0 });
    expect(repo.git("status", "--short")).toBe("");

    repo.put(documentPath("ruleset", "web-out"), NO_OUTBOUND);
    repo.commit();
    const { planSha256 } = JSON.parse((await run("plan", "--json")).stdout);
    const apply = ["apply", ...repo.options, "--prune", "--plan-sha256", planSha256];
    const overtaken = await runOvertaken([...asAdmin(), ...apply], async () =>
      untilDeleted((await allow("192.0.2.1", "db-1:80", "1s")).id),
    );
    expect(overtaken.code, overtaken.output).toBe(0);
    expect(await ids()).toEqual([kept.id]);
    const parent = async () => (await plane.operator.head()).inputs.commitId;
    const brief = await allow("192.0.2.1", "db-1:80", "3s");
    const expectedParent = await parent();
    await untilDeleted(brief.id);
    const late = { expectedParent, environment: "prod", message: "late", dryRun: true };
    expect((await api(plane.bus).call("config.commit", late)).result.case).toBe("accepted");

    expect(await plane.ringwall(APPLY, copy)).toMatchObject(says(invalid, "is a grant"));
    repo.put(documentPath("ruleset", `grant.${ended.id}`), copy);
    repo.commit();
    expect(await run("apply")).toMatchObject(says(refused, "declares 1 grant"));
    expect(await ids()).toEqual([kept.id]);
  });

  it("can be made by a scoped author, for that scope alone", async () => {
    const keys = join(plane.directory, "dba-keys");
    const add = ["operator", "add", "dba", "--role", "author", "--scope", "role=db"];
    await plane.must([...add, "--keys", plane.nats.keysOf(""), "--out", keys]);
    const asDba = (args: string[]) => runCli(["--context", keys, ...args]);
    expect(await asDba(asking("web-1", "db-1:80"))).toMatchObject({ code: 0 });
    await plane.must(["explain", "web-1", "db-1:80", "--expect-verdict=allowed"]);
    expect(await asDba(asking("db-1", "web-1:80"))).toMatchObject(says(denied, "cover web-1"));
    const foreign = await allow("db-1", "web-1:80", "2h");
    expect(await asDba(["delete", "grant", foreign.id])).toMatchObject({ code: denied });
    await plane.must(APPLY, NO_OUTBOUND);
    expect(await asDba(asking("web-2", "db-1:80"))).toMatchObject(says(denied, "outbound rule"));
    const [own] = await grants();
    expect(own).toMatchObject({ to: "db-1", author: "dba" });
    expect(await asDba(["delete", "grant", own.id])).toMatchObject({ code: 0 });
  });

  it("is refused if an admin rule or a quarantine denies one of its pairs", async () => {
    const guardrail = `kind: Ruleset
name: guardrails
tier: admin
scope: role=db
rules: [{ name: no-lab, action: deny, peers: [192.0.2.128/25], ports: [5432] }]
`;
    await plane.must(APPLY, guardrail);
    await plane.must(["quarantine", "web-2"]);
    for (const [from, to, why] of [
      ["192.0.2.0/24", "db-1:5000-6000", "guardrails/no-lab"],
      ["role=web", "db-1:80", "web-2 is quarantined"],
    ] as const)
      expect(await plane.ringwall(asking(from, to))).toMatchObject(says(refused, why));
    expect(await grants()).toEqual([]);
  });
});
