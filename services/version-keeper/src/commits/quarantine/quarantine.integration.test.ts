import { writeLedger } from "@ringwall/declared";
import {
  type Configuration,
  findQuarantines,
  hasStandardRulesets,
  type InventorySpec,
  LIMITS,
  pathOf,
  type Quarantine,
  quarantineKey,
  quarantineRulesets,
  readTree,
  rulesetText,
} from "@ringwall/policy";
import { layerName } from "@ringwall/streams";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { Layer } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Rig, serviceFile, type TestFile } from "../../testing/rig.ts";

const UNCONFIRMED = { confirmWithinMs: 600_000 };
const PREVIOUS = "ringwall/mode-before-quarantine";
const MARK = { "ringwall/quarantine": "web" };
const FORENSICS = { allowedPrefixes: ["10.0.0.9/32"], allowedWorkloads: ["lab"] };

type Commit = Parameters<Rig["commit"]>;

const unit = (spec: InventorySpec): TestFile => ({
  path: pathOf({ kind: "Inventory", spec }),
  text: JSON.stringify({ kind: "Inventory", ...spec }),
});
const own = (fields: Partial<InventorySpec>) => unit({ name: "web", workload: "web", ...fields });
const everyWeb = (mode: "simulation" | "enforced") =>
  unit({ name: "all", selector: { role: ["web"] }, mode });
const lab = unit({ name: "lab", workload: "lab", labels: { "ringwall/forensics": "lab" } });
const deleted = (files: readonly TestFile[]) => files.map(({ path }) => ({ path }));

/** The fields of a unit whose workload is enforced until its release. */
function enforcedFrom(previous: string, labels: Record<string, string> = {}) {
  return { labels: { ...MARK, ...labels, [PREVIOUS]: previous }, mode: "enforced" } as const;
}

function rulesets(fields: Partial<Quarantine> = {}): TestFile[] {
  const plain = { addresses: ["10.0.0.1/32"], allowedPrefixes: [], allowedWorkloads: [] };
  return quarantineRulesets({ workload: "web", ...plain, ...fields }).map((spec) => ({
    path: pathOf({ kind: "Ruleset", spec }),
    text: rulesetText([spec]),
  }));
}

const QUARANTINE = [...rulesets(), own(enforcedFrom("inherited"))];
const RELEASE = deleted(QUARANTINE);

let nats: NatsServer;
let rig: Rig;
let keeper: Awaited<ReturnType<Rig["keeper"]>>;

async function start(): Promise<void> {
  nats = await startNats();
  rig = await Rig.connect(nats);
  keeper = await rig.keeper();
  await rig.says(keeper, "");
  for (const id of ["web", "peer"]) await rig.register({ id, labels: { role: "web" } });
  await accept([everyWeb("simulation")]);
}

async function stop(): Promise<void> {
  await rig.close();
  await nats.stop();
}

async function accept(...commit: Commit): Promise<void> {
  const { result } = await rig.commit(...commit);
  expect(result.case === "accepted" || result.value).toBe(true);
}

async function expectRefused(...commit: Commit): Promise<void> {
  expect(await rig.commit(...commit)).toMatchObject({
    result: { case: "error", value: { code: "refused" } },
    quarantines: ["web"],
  });
}

describe("a commit through the API during a quarantine", () => {
  beforeAll(async () => {
    await start();
    await accept(QUARANTINE);
  });
  afterAll(stop);

  const disabled = rulesets().map((file) => ({ ...file, text: `${file.text}enabled: false\n` }));

  it.each<[string, ...Commit]>([
    ["weakens the workload", [], { weakens: ["web"] }],
    ["weakens it with an override", [], { weakens: ["web"], override: "urgent" }],
    ["weakens it in a dry run", [], { weakens: ["web"], dryRun: true }],
    ["drops its mode before the registry records it", [own({ labels: MARK })]],
    ["drops its label", [own({ mode: "enforced" })]],
    ["deletes its unit", deleted([own({})])],
    ["hides its unit", [{ ...own({ mode: "enforced" }), layer: Layer.ENVIRONMENT }]],
    ["deletes one ruleset", deleted(rulesets().slice(1))],
    ["deletes only the rulesets", deleted(rulesets())],
    ["disables the rulesets", disabled],
    ["lifts it along with another document", [...RELEASE, serviceFile("api", 80)]],
    ["lifts it along with another unit", [...RELEASE, everyWeb("enforced")]],
    ["lifts it into another mode", [...deleted(rulesets()), own({ mode: "visibility" })]],
    ["lifts it without meaning to", RELEASE, { keepQuarantines: true }],
  ])("is refused if it %s", async (_, ...commit) => {
    const head = await rig.headInputs();
    await expectRefused(...commit);
    expect(await rig.headInputs()).toEqual(head);
  });

  it("is refused if it prunes the quarantine from a declared repo", async () => {
    const renderSha256 = "0".repeat(64);
    const ledger = writeLedger({ gateway: "g", mode: "prod", renderSha256, runId: "1", files: [] });
    const response = await rig.call("config.commit", {
      expectedParent: (await rig.headInputs()).commitId,
      environment: "prod",
      deletes: RELEASE.map(({ path }) => ({ layer: Layer.CORE, path })),
      ledgerSha256: await rig.blob(ledger.bytes),
      repo: "g",
    });
    expect(response.quarantines).toEqual(["web"]);
  });

  it("is refused if it adds a quarantine that is not enforced", async () => {
    const marked = unit({
      name: "peer",
      workload: "peer",
      labels: { "ringwall/quarantine": "peer" },
    });
    const { result } = await rig.commit([...rulesets({ workload: "peer" }), marked]);
    expect(result.value).toMatchObject({
      message: expect.stringContaining("peer outside enforced mode"),
    });
  });

  it.each<[string, ...Commit]>([
    ["releases the workload", RELEASE, { weakens: ["web"] }],
    ["adds a forensics host", [...rulesets(FORENSICS), lab]],
    ["records no address", [...rulesets({ ...FORENSICS, addresses: [] }), lab]],
    ["adds a label", [own(enforcedFrom("inherited", { a: "b" }))], { keepQuarantines: true }],
    ["weakens another workload", deleted([everyWeb("simulation")]), { weakens: ["peer"] }],
  ])("is accepted if it %s", (_, files, options = {}) =>
    accept(files, { ...options, dryRun: true }),
  );

  it("can repair a damaged head, but not lift the quarantine with the repair", async () => {
    const lost = serviceFile("lost", 80);
    await accept([lost]);
    const digest = Buffer.from(await rig.blob(lost.text ?? "")).toString("hex");
    await rig.end(keeper);
    const { names, nc } = rig.bus;
    await nc.request(names.blob(digest, 0), new Uint8Array(1), { timeout: 60_000 });
    await rig.says(await rig.keeper(), /can't be read/);
    await expectRefused([...deleted([lost]), ...RELEASE]);
    await accept([...deleted([lost]), everyWeb("enforced")]);
  });
});

describe("an automatic rollback", () => {
  beforeEach(start);
  afterEach(stop);

  async function readConfiguration(): Promise<Configuration> {
    const files = (await rig.tree()).files.map(async ({ layer, path, sha256 }) => {
      const { data } = await rig.call("config.get-blob", { sha256 });
      return { layer: layerName({ layer }), path, text: new TextDecoder().decode(data) };
    });
    return readTree(await Promise.all(files)).configuration;
  }

  /** Restarts the keeper after the deadline, and returns the state after its rollback. */
  async function rollBack() {
    await rig.end(keeper);
    await rig.says(await rig.keeper({}, UNCONFIRMED.confirmWithinMs), "");
    await eventually(
      "the rollback",
      () => rig.tree(),
      ({ waiting }) => waiting === undefined,
      60_000,
    );
    const configuration = await readConfiguration();
    const quarantines = findQuarantines(configuration);
    expect(quarantines.filter((each) => !hasStandardRulesets(each))).toEqual([]);
    const [{ weakens, message } = {}] = await rig.commits();
    const units = Object.fromEntries(
      configuration.inventory.map(({ name, labels, mode }) => [name, { labels, mode }]),
    );
    return { quarantined: quarantines.map(({ workload }) => workload), units, weakens, message };
  }

  it("keeps a quarantined workload enforced, and restores the mode of the others", async () => {
    await accept([everyWeb("enforced")], UNCONFIRMED);
    await accept([...rulesets(), own({ labels: MARK })]);
    expect(await rollBack()).toEqual({
      quarantined: ["web"],
      units: { all: { mode: "simulation" }, web: enforcedFrom("inherited") },
      weakens: 1,
      message: expect.stringMatching(/enforced until released from quarantine: web$/),
    });
  });

  it("leaves a workload alone that was enforced before the commit", async () => {
    const { generation, configSequence } = await rig.headInputs();
    const enforcedAt = { generation, configSequence };
    await rig.register({ id: "web", labels: { role: "web" }, enforced: true, enforcedAt });
    await accept([everyWeb("enforced")], UNCONFIRMED);
    await accept([...rulesets(), own({ labels: MARK })]);
    const { units, weakens } = await rollBack();
    expect([units.web, weakens]).toEqual([{ labels: MARK }, 1]);
  });

  it("restores the workload's own unit underneath the quarantine", async () => {
    await accept([own({ labels: { a: "old" }, mode: "visibility" })]);
    await accept([own({ labels: { a: "new" }, mode: "enforced" })], UNCONFIRMED);
    await accept([...rulesets(), own({ labels: { a: "new", ...MARK }, mode: "enforced" })]);
    expect((await rollBack()).units.web).toEqual(enforcedFrom("visibility", { a: "old" }));
  });

  it("moves the quarantine of a workload with a long id to a unit that it brings back", async () => {
    const workload = "w".repeat(60);
    const mark = { "ringwall/quarantine": quarantineKey(workload) };
    const former = unit({ name: "former", workload, mode: "simulation" });
    await accept([former]);
    await accept(deleted([former]), UNCONFIRMED);
    await accept([
      ...rulesets({ workload }),
      unit({ name: workload, workload, ...enforcedFrom("inherited", mark) }),
    ]);
    expect((await rollBack()).units).toEqual({
      all: { mode: "simulation" },
      former: enforcedFrom("simulation", mark),
    });
  });

  it("succeeds if the unit has no room for another label", async () => {
    const keys = Array.from({ length: LIMITS.labelsPerWorkload - 1 }, (_, at) => [`k${at}`, "v"]);
    const labels = { ...Object.fromEntries(keys), ...MARK };
    await accept([own({ labels: Object.fromEntries(keys) })]);
    await accept([everyWeb("enforced")], UNCONFIRMED);
    await accept([...rulesets(), own({ labels })]);
    expect((await rollBack()).units.web).toEqual({ labels, mode: "enforced" });
  });

  it("lifts an unconfirmed quarantine, and keeps a later quarantine", async () => {
    await accept([...rulesets(FORENSICS), own(enforcedFrom("inherited")), lab], UNCONFIRMED);
    const peer = enforcedFrom("inherited", { "ringwall/quarantine": "peer" });
    await accept([
      ...rulesets({ workload: "peer", ...FORENSICS }),
      unit({ name: "peer", workload: "peer", ...peer }),
    ]);
    const { quarantined, units, weakens } = await rollBack();
    expect([quarantined, weakens]).toEqual([["peer"], 1]);
    expect([units.web, units.peer, units.lab]).toEqual([
      undefined,
      peer,
      { labels: { "ringwall/forensics": "lab" } },
    ]);
  });

  it("keeps an unconfirmed quarantine whole if a later commit rewrote a part of it", async () => {
    await accept(QUARANTINE, UNCONFIRMED);
    const { warnings } = await rig.commit(rulesets({ allowedPrefixes: ["10.9.0.0/24"] }));
    expect(warnings.find(({ rule }) => rule === "rollback-keeps")?.message).toMatch(
      /rollback will not undo its changes to .*ruleset quarantine\.web/,
    );
    expect(await rollBack()).toMatchObject({
      quarantined: ["web"],
      units: { web: enforcedFrom("inherited") },
      weakens: 0,
    });
  });

  it("keeps an address free that was freed from an unconfirmed quarantine", async () => {
    const addresses = ["10.0.0.1/32", "10.0.0.100/32"];
    await accept([...rulesets({ addresses }), own(enforcedFrom("inherited"))], UNCONFIRMED);
    await accept(rulesets());
    await expectRefused(rulesets({ addresses }), { keepQuarantines: true });
    await rollBack();
    expect(findQuarantines(await readConfiguration())).toMatchObject([
      { addresses: ["10.0.0.1/32"] },
    ]);
  });

  const enforcedForGood = own({ labels: MARK, mode: "enforced" });
  const releasedEnforced = [...deleted(rulesets()), own({ mode: "enforced" })];

  it("is not cancelled by a mode that is set during an unconfirmed quarantine", async () => {
    await accept(QUARANTINE, UNCONFIRMED);
    const { result } = await rig.commit([enforcedForGood], { keepQuarantines: true });
    expect(result.value).toMatchObject({ message: expect.stringContaining("awaits confirmation") });
    const { quarantined, units, weakens } = await rollBack();
    expect([quarantined, units.web, weakens]).toEqual([[], undefined, 1]);
  });

  it("takes back an unconfirmed mode underneath a quarantine", async () => {
    await accept(QUARANTINE);
    await accept([enforcedForGood], UNCONFIRMED);
    expect((await rollBack()).units.web).toEqual(enforcedFrom("inherited"));
  });

  it.each([
    ["its own unit", enforcedForGood, releasedEnforced, 1],
    ["a selector", everyWeb("enforced"), RELEASE, 2],
  ])(
    "takes back a mode that %s set during a quarantine that has ended",
    async (_, mode, release, hosts) => {
      await accept(QUARANTINE);
      const { generation, configSequence } = await rig.headInputs();
      const enforcedAt = { generation, configSequence };
      await rig.register({ id: "web", labels: { role: "web" }, enforced: true, enforcedAt });
      await accept([mode], UNCONFIRMED);
      await accept(release);
      const { units, weakens } = await rollBack();
      expect([units.web ?? {}, weakens]).toEqual([{}, hosts]);
    },
  );

  it("takes back a mode although a quarantine began and ended since", async () => {
    await accept([own({ mode: "enforced" })], UNCONFIRMED);
    await accept([...rulesets(), enforcedForGood]);
    await accept(releasedEnforced);
    const { units, weakens } = await rollBack();
    expect([units.web, weakens]).toEqual([undefined, 1]);
  });

  it("enforces a quarantine again whose release was not confirmed", async () => {
    await accept(QUARANTINE);
    await accept(RELEASE, { ...UNCONFIRMED, weakens: ["web"] });
    expect(await rollBack()).toMatchObject({
      quarantined: ["web"],
      units: { web: enforcedFrom("inherited") },
    });
  });
});
