import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { api, joinHost } from "@ringwall/bus";
import { KeyPair, parseJoinToken } from "@ringwall/keys";
import { AgentState, Presence } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED, ROLES, rules, settle, WORKLOADS } from "../../support/plane/estate.ts";
import { restoreStore } from "../../support/plane/restore.ts";

const POLL = { timeout: 90_000, interval: 250 };

let plane: ControlPlane;
let archive: string;

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: WORKLOADS });
  archive = join(plane.directory, "archive");
  await settle(plane);
}, 240_000);

afterAll(() => plane?.close());

const json = async (...args: string[]) => JSON.parse(await plane.must([...args, "--json"]));
const messages = async () =>
  (await api(plane.bus).call("config.commits", {})).commits.map(({ message }) => message);
const records = async () => {
  const { workloads } = await api(plane.bus).call("workload.list", {});
  return Object.fromEntries(workloads.map((record) => [record.id, record]));
};
const script = () => readFile(join(plane.directory, "agents", "db-1", "ringwall.nft"), "utf8");
const untilState = (state: AgentState) =>
  expect.poll(() => plane.operator.state("db-1"), POLL).toBe(state);
const accept = async () => json("accept-state", "--expect-commits", `${(await messages()).length}`);

async function createToken(id: string, role = "app") {
  return parseJoinToken(
    await plane.must(["token", "create", "--id", id, "--replace", "--labels", `role=${role}`]),
  );
}

/** Joins with a new key, and returns its public half. */
async function joinAs(id: string, role?: string): Promise<string> {
  const key = KeyPair.create("user");
  await joinHost({ text: await createToken(id, role), workloads: [id], key });
  return key.publicKey;
}

describe("a restore does not bring back", { timeout: 480_000 }, () => {
  it("a used token, a replaced key or a removed workload", { tags: "core" }, async () => {
    const text = await createToken("new-1");
    for (const id of ["rebuilt", "demoted", "removed"]) await joinAs(id);
    await plane.operator.report({
      id: "vm",
      labels: { role: "web" },
      addresses: ["10.30.9.9"],
      host: "web-1",
    });
    await expect.poll(script, POLL).toContain("10.30.9.9");
    await plane.must(["backup", archive]);

    await joinHost({ text, workloads: ["new-1"] });
    const key = await joinAs("rebuilt");
    await joinAs("demoted", "guest");
    for (const id of ["removed", "vm"])
      await plane.must(["workload", "deregister", id, "--override", "test"]);
    await expect.poll(script, POLL).not.toContain("10.30.9.9");

    expect(await restoreStore(plane, archive)).toContain("1 join token with uses left");
    await untilState(AgentState.HELD);
    expect((await accept()).regained).toEqual([]);
    await untilState(AgentState.SYNCED);
    expect(await script()).not.toContain("10.30.9.9");
    const found = await records();
    expect(Object.keys(found).sort()).toEqual([...WORKLOADS, "demoted", "rebuilt"].sort());
    expect(found.rebuilt?.keys).toEqual([key]);
    // Its new key must not get the labels that the old one had.
    expect(found.demoted?.keys).toEqual([]);
    await expect(joinHost({ text, workloads: ["new-1"] })).rejects.toThrow("token-used-up");
    for (const id of ["rebuilt", "demoted"])
      await plane.must(["workload", "deregister", id, "--override", "test"]);
  });

  it("a commit that was rolled back", { tags: "core" }, async () => {
    await plane.must(["apply", "-f", "-", "--wait=60", "--confirm-within=1h"], rules(5433));
    await plane.must(["backup", archive]);
    expect(await plane.must(["confirm", "--reject"])).toMatch(/commit \d+ rolled back in/);
    await expect.poll(script, POLL).toContain("5432");

    await restoreStore(plane, archive);
    await untilState(AgentState.HELD);
    expect((await accept()).confirmed).toBeNull();
    await untilState(AgentState.SYNCED);
    expect(await script()).toContain("5432");
  });
});

it("keeps the deadline of a commit that is known to be unconfirmed, as when growing", async () => {
  await plane.must(["apply", "-f", "-", "--confirm-within=20s"], rules(5434));
  await plane.stop(["control-plane"]);
  await plane.must(["backup", archive]);
  await restoreStore(plane, archive);
  await expect.poll(async () => (await messages())[0], POLL).toMatch(/^take back/);
  expect((await messages()).join()).not.toContain("suspend");
  await expect.poll(script, POLL).toContain("5432");
}, 240_000);

it("repeats a quarantine in the first commit after the store is lost", {
  tags: "core",
  timeout: 480_000,
}, async () => {
  await plane.must(["quarantine", "web-2", "--allow", "web-1", "--wait=60"]);
  const { quarantines } = await json("quarantine", "--list");
  await restoreStore(plane, undefined);
  await untilState(AgentState.HELD);
  expect(await accept()).toMatchObject({ quarantined: ["web-2"], released: [] });
  for (const [id, role] of Object.entries(ROLES)) {
    await plane.must(["workload", "admit", id, ...ADMITTED, "app=shop", `role=${role}`]);
  }
  const addressed = async () => Object.values(await records()).filter((each) => each.addresses[0]);
  await expect.poll(addressed, POLL).toHaveLength(WORKLOADS.length);
  const timed = await plane.ringwall(["apply", "-f", "-", "--confirm-within=1h"], rules(5432));
  expect(timed.stderr).toContain("omit --confirm-within");
  await plane.must(["apply", "-f", "-", "--wait=60"], rules(5432));
  expect(await messages()).toHaveLength(1);
  expect((await json("quarantine", "--list")).quarantines).toEqual(quarantines);

  await plane.must(["quarantine", "web-2", "--release", "--wait=60"]);
  await plane.stop(["control-plane"]);
  await plane.startAll();
  await plane.ready();
  expect((await json("quarantine", "--list")).quarantines).toEqual([]);
});

it("does not make a workload live again that expired after the backup", async () => {
  await using own = await ControlPlane.start();
  const presence = async () =>
    (await api(own.bus).call("workload.list", {})).workloads.map((each) => each.presence);
  const text = parseJoinToken(await own.must(["token", "create", "--id", "gone"]));
  await joinHost({ text, workloads: ["gone"] });
  const ownArchive = join(own.directory, "backup");
  await own.must(["backup", ownArchive]);
  await own.stop();
  await own.add("control-plane", ["--stale-after-ms=1000", "--expire-after-ms=2000"]);
  await own.answering();
  await expect.poll(presence, POLL).toEqual([Presence.EXPIRED]);

  await restoreStore(own, ownArchive);
  await expect.poll(presence, POLL).toEqual([Presence.EXPIRED]);
}, 240_000);
