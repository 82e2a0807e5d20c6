import { create, toBinary } from "@bufbuild/protobuf";
import {
  api,
  type Bus,
  connectBus,
  ensureTopology,
  type RunningService,
  serviceOptions,
  startService,
} from "@ringwall/bus";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import {
  CommitPlaceSchema,
  ContentWantSchema,
  EnforcementMode,
  type HeldRequest,
} from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { rendererService } from "./index.ts";
import { lastBody, RendererHarness, type StoredBatch } from "./testing/renderer-harness.ts";

let nats: NatsServer;
let bus: Bus;
let plane: RendererHarness;
let services: RunningService[] = [];

beforeEach(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "test" });
  plane = await new RendererHarness(bus).open();
});

afterEach(async () => {
  await Promise.all(services.map((service) => service.stop()));
  services = [];
  await bus.close();
  await nats.stop();
});

async function start(instance: string, environment = "prod", own = {}): Promise<RunningService> {
  const parsed = serviceOptions(
    [...nats.flags, "--instance", instance, "--env", environment],
    { RINGWALL_LOG_LEVEL: "silent" },
    rendererService.own,
  );
  const options = { ...parsed, own: { ...parsed.own, ...own } };
  const service = await startService({ ...rendererService, createsStreams: true, options });
  services.push(service);
  return service;
}

const ready = (service: RunningService) =>
  eventually(
    "readiness",
    () => service.problems(),
    (problems) => problems.length === 0,
  );

const problem = (service: RunningService, words: RegExp) =>
  eventually(
    `a problem like ${words}`,
    () => service.problems().join(),
    (text) => words.test(text),
  );

const batchesOf = (enough: (batches: StoredBatch[]) => boolean) =>
  eventually("batches", () => plane.batches(), enough);

const RULESET = "policy/ruleset/to-db/ruleset.yaml";
const rules = (port: number) =>
  `kind: Ruleset\nname: to-db\nscope: app=db\nrules:\n  - name: sql\n    peers:\n` +
  `      - workloads: app=web\n    entries:\n      - {protocol: tcp, ports: [${port}]}\n`;
const MODE = "policy/inventory/db/inventory.yaml";
const mode = (text: string) => `kind: Inventory\nname: db\nworkload: db\nmode: ${text}\n`;

describe("renderer", () => {
  it("is ready without a commit, then renders, stores content and follows every change", async () => {
    const service = await start("one");
    await ready(service);
    await plane.workload("db", { labels: { app: "db" }, addresses: ["10.0.0.1"] });
    await plane.workload("web", { labels: { app: "web" }, addresses: ["10.0.0.2"] });
    expect(await plane.lastSequence("RENDERED")).toBe(0);

    await plane.commit({ [RULESET]: rules(5432) });
    await ready(service);
    const first = lastBody(await batchesOf((each) => each.length > 0), "db");
    const policy = await plane.policy(first);
    expect(policy.mode).toBe(EnforcementMode.VISIBILITY);
    expect(policy.inboundRules[0]?.peerCidrs).toEqual(["10.0.0.2/32"]);

    await plane.workload("web", { labels: { app: "web" }, addresses: ["10.0.0.3"] });
    const changed = await batchesOf((each) => lastBody(each, "db") !== first);
    expect(changed.at(-1)?.batch.full).toBe(false);
    expect((await plane.policy(lastBody(changed, "db"))).inboundRules[0]?.peerCidrs).toEqual([
      "10.0.0.3/32",
    ]);

    await plane.remove("db");
    await batchesOf((each) => each.at(-1)?.batch.removed[0] === "db");
  });

  it("writes a batch for a recreated pod even if its body is unchanged", async () => {
    await plane.commit({ [RULESET]: rules(5432) });
    await plane.workload("db", { labels: { app: "db" }, instance: "uid-1" });
    await ready(await start("one"));
    await batchesOf((each) => each.length > 0);
    const revision = await plane.workload("db", { labels: { app: "db" }, instance: "uid-2" });
    const batches = await batchesOf(
      (each) => each.at(-1)?.batch.inputs?.registryRevision === BigInt(revision),
    );
    expect(batches.at(-1)?.batch).toMatchObject({ full: false, set: [] });
  });

  it("writes a single record for a commit that changes nothing", async () => {
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one");
    await ready(service);
    await batchesOf((each) => each.length === 1);
    const sequence = await plane.commit({ [RULESET]: rules(5433) });
    await eventually("the commit", async () => (await plane.reached()) === sequence);
    expect(await plane.lastSequence("RENDERED")).toBe(2);
  });

  it("says that a record of REGISTRY is rendered, although it changes no body", async () => {
    await plane.workload("db");
    await plane.commit({ [RULESET]: rules(5432) });
    await ready(await start("one"));
    await batchesOf((each) => each.length === 1);
    const registryRevision = BigInt(await plane.workload("db"));
    const [, last] = await batchesOf((each) => each.length === 2);
    expect(last?.batch).toMatchObject({ inputs: { registryRevision }, set: [] });
  });

  it("emits the same bodies after a restart, in one full batch if they have no versions yet", async () => {
    await plane.workload("db", { labels: { app: "db" }, addresses: ["10.0.0.1"] });
    await plane.commit({ [RULESET]: rules(5432) });
    const before = await start("one");
    await ready(before);
    const first = lastBody(await batchesOf((each) => each.length > 0), "db");
    await before.stop();
    const after = await start("two");
    await ready(after);
    const batches = await batchesOf((each) => each.length > 1);
    expect(batches).toHaveLength(2);
    expect(batches[1]?.batch.full).toBe(true);
    expect(lastBody(batches, "db")).toBe(first);
  });

  it("has one of two instances write, and the other take over when it stops", async () => {
    await plane.commit({ [RULESET]: rules(5432) });
    const one = await start("one");
    await batchesOf((each) => each.length === 1);
    await ready(await start("two"));
    const answers = await api(bus).callAll("service.status", {});
    expect(answers.flatMap(({ slots }) => slots)).toEqual(["renderer.writer"]);
    expect(await plane.batches()).toHaveLength(1);
    await one.stop();
    await plane.workload("db", { labels: { app: "db" } });
    await plane.workload("web", { labels: { app: "web" } });
    for (const id of ["db", "web"]) {
      await batchesOf((each) => lastBody(each, id)?.length === 64);
    }
  });

  it("emits nothing while the log's inputs are newer than its own, and reloads after a lost fence", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one");
    await ready(service);
    const [own] = await batchesOf((each) => each.length > 0);
    if (own?.batch.inputs === undefined) throw new Error("a batch has inputs");
    const inputs = own.batch.inputs;
    await plane.foreignBatch({ inputs, full: true, count: 1 });
    await plane.workload("db", { labels: { app: "db" }, outbounds: ["shop/api"] });
    const batches = await batchesOf((each) => each.length > 2);
    expect(batches[2]?.batch.full).toBe(true);
    expect(lastBody(batches, "db")).toHaveLength(64);
  });

  it("marks a workload before its first enforced body is emitted, and clears the mark after a commit that weakens it", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one");
    await ready(service);
    const weak = lastBody(await batchesOf((each) => each.length > 0), "db");
    await plane.commit({ [MODE]: mode("enforced") });
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(lastBody(await plane.batches(), "db")).toBe(weak);

    const asked = plane.markEnforced();
    const batches = await batchesOf((each) => lastBody(each, "db") !== weak);
    expect(asked[0]).toEqual({ ids: ["db"], enforced: true });
    expect((await plane.policy(lastBody(batches, "db"))).mode).toBe(EnforcementMode.ENFORCED);
    const marked = BigInt(await plane.lastSequence("REGISTRY"));
    expect(batches.at(-1)?.batch.inputs?.registryRevision).toBe(marked);

    await plane.commit({ [MODE]: undefined });
    await eventually(
      "that commit",
      () => plane.reached(),
      (reached) => reached === plane.head.sequence,
    );
    expect(lastBody(await plane.batches(), "db")).toBe(lastBody(batches, "db"));

    await plane.commit({ [MODE]: mode("visibility") });
    await eventually(
      "the commit that weakens nobody",
      () => plane.reached(),
      (reached) => reached === plane.head.sequence,
    );
    expect(lastBody(await plane.batches(), "db")).toBe(lastBody(batches, "db"));

    await plane.commit({}, { weakens: ["db"] });
    await batchesOf((each) => lastBody(each, "db") === weak);
    await eventually("the mark to go", () => asked.at(-1)?.enforced === false);
  });

  it("applies a weakening commit made while no renderer ran, but only to older marks", async () => {
    const enforcedAt = (configSequence: number) =>
      create(CommitPlaceSchema, {
        generation: 2n ** 50n,
        configSequence: BigInt(configSequence),
      });
    const labels = { app: "db" };
    await plane.commit({ [RULESET]: rules(5432) }, { generation: 2n ** 50n });
    await plane.workload("db", { labels, enforced: true, enforcedAt: enforcedAt(1) });
    await plane.workload("web", { labels, enforced: true, enforcedAt: enforcedAt(1) });
    await plane.commit({}, { weakens: ["db", "web"] });
    // One was enforced again since; the other has lost the labels that the commit was judged by.
    await plane.workload("web", { labels, enforced: true, enforcedAt: enforcedAt(2) });
    await plane.workload("db", { enforced: true, enforcedAt: enforcedAt(1) });
    const asked = plane.markEnforced();
    await ready(await start("one"));
    const modeOf = async (id: string) =>
      (await plane.policy(lastBody(await batchesOf((each) => each.length > 0), id))).mode;
    expect(await modeOf("db")).toBe(EnforcementMode.VISIBILITY);
    expect(await modeOf("web")).toBe(EnforcementMode.ENFORCED);
    await eventually("the mark to go", () => asked.length > 0);
    expect(asked).toEqual([{ ids: ["db"], enforced: false }]);
  });

  it("holds on an unreadable or invalid head commit, and resumes with a later commit", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one");
    await ready(service);
    const before = await batchesOf((each) => each.length > 0);
    await plane.commit({ [RULESET]: rules(99_999) });
    await problem(service, /held: head commit .*port-range/);
    await plane.workload("db", { labels: { app: "db" }, addresses: ["10.0.0.1"] });
    await plane.commit({ [RULESET]: rules(5433) }, { blobs: false });
    await problem(service, /held: head commit .*is not stored/);
    expect(await plane.batches()).toHaveLength(before.length);
    await plane.commit({ [RULESET]: rules(5434) });
    await ready(service);
    await batchesOf((each) => lastBody(each, "db") !== lastBody(before, "db"));
  });

  it("renders nothing until a version-keeper confirms that the control plane is not held", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    await plane.commit({ [RULESET]: rules(5432) });
    const asked: HeldRequest[] = [];
    plane.held = (request) => {
      asked.push(request);
      return "VERSIONS names what is lost";
    };
    const service = await start("one");
    await problem(service, /held: VERSIONS names what is lost/);
    expect(await plane.lastSequence("RENDERED")).toBe(0);
    expect(asked[0]?.read).toMatchObject({ configSequence: 1n, registryRevision: 1n });
    plane.held = () => "";
    await plane.commit({ [RULESET]: rules(5433) });
    await ready(service);
  });

  it("holds if CONFIG belongs to another environment", async () => {
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one", "staging");
    await problem(service, /environment "prod", but this instance serves "staging"/);
    expect(await plane.lastSequence("RENDERED")).toBe(0);
  });

  it("does not continue from a batch that refers to lost inputs until the state is accepted", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    const configSequence = await plane.commit({ [RULESET]: rules(5432) });
    const generation = BigInt(Date.now());
    const lost = new Uint8Array(32).fill(7);
    const claim = { generation: 1n, configSequence: 9n, commitId: lost, registryRevision: 1n };
    await plane.foreignBatch({ inputs: claim, full: true, count: 1 });
    plane.held = ({ rendered }) => (rendered?.configSequence === 9n ? "commit 9 is lost" : "");
    const service = await start("one");
    await problem(service, /held: commit 9 is lost/);
    expect(await plane.batches()).toHaveLength(1);
    plane.held = () => "";
    await plane.accept({
      generation: generation + 1_000_000n,
      overruled: [{ generation: 1n, configSequence: 9n, commitId: lost }],
    });
    await ready(service);
    const accepted = generation + 1_000_000n;
    const batches = await batchesOf((each) => each.at(-1)?.batch.inputs?.generation === accepted);
    expect(batches[1]?.batch.full).toBe(true);
    expect(batches.at(-1)?.batch.inputs?.configSequence).toBe(BigInt(configSequence));
  });

  it("serves requests for a full batch and for lost content", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one");
    await ready(service);
    const before = await batchesOf((each) => each.length > 0);
    bus.nc.publish(bus.names.internal("batch.want"));
    const after = await batchesOf((each) => each.length > before.length);
    expect(after.at(-1)?.batch.full).toBe(true);

    const body = lastBody(after, "db") ?? "";
    // Content that was stored in the last seconds is taken to be there.
    await new Promise((resolve) => setTimeout(resolve, 5_100));
    await bus.jsm.streams.purge(bus.names.stream("CONTENT"));
    const digests = [Buffer.from(body, "hex"), new Uint8Array(32)];
    const content = create(ContentWantSchema, {
      digests: digests.map((each) => new Uint8Array(each)),
    });
    bus.nc.publish(bus.names.internal("content.want"), toBinary(ContentWantSchema, content));
    await eventually("the content", async () => (await plane.content(body)) !== undefined);
  });

  it("renews a guest whose wide set a commit has changed, also if a batch or a renderer was lost", async () => {
    const relabel = (app: string) =>
      plane.commit({
        [MODE]: `kind: Inventory\nname: db\nworkload: spare\nlabels: {app: ${app}}\n`,
      });
    const renewedBy = async (cause: () => unknown) => {
      const { length } = await plane.batches();
      await cause();
      return (await batchesOf((each) => each.length > length)).at(-1)?.batch.renewed;
    };
    const restart = async (meanwhile?: () => unknown) => {
      await services.pop()?.stop();
      await meanwhile?.();
      await start("one", "prod", { wideGuests: 1 });
    };
    const askForAll = () => bus.nc.publish(bus.names.internal("batch.want"));
    await plane.workload("hv");
    await plane.workload("db", { labels: { app: "db" }, host: "hv" });
    await plane.workload("spare", { addresses: ["10.0.0.2"] });
    await plane.commit({ [RULESET]: rules(5432) });
    await renewedBy(restart);

    expect(await renewedBy(() => relabel("web"))).toEqual(["db"]);
    expect(await renewedBy(restart)).toEqual([]);
    expect(await renewedBy(askForAll)).toEqual([]);
    expect(await renewedBy(() => relabel("idle"))).toEqual(["db"]);
    expect(await renewedBy(askForAll)).toEqual(["db"]);
    expect(await renewedBy(() => restart(() => relabel("web")))).toEqual(["db"]);
  });

  it("holds up only the workload whose record can't be read", async () => {
    await plane.damage("db");
    await plane.damage("gone");
    await plane.workload("web");
    await plane.commit({ [RULESET]: rules(5432) });
    await ready(await start("one"));
    const [first] = await batchesOf((each) => each.length > 0);
    expect(first?.batch).toMatchObject({
      full: true,
      set: [{ workloads: ["web"] }],
      refused: ["db", "gone"].map((workload) => ({
        workload,
        reason: expect.stringContaining("can't be read"),
      })),
    });
    await plane.remove("gone");
    await batchesOf((each) => each.at(-1)?.batch.removed.includes("gone"));
    await plane.workload("db", { labels: { app: "db" } });
    await batchesOf((each) => lastBody(each, "db")?.length === 64);
  });

  it("is held, and emits nothing, if the store is wiped while it runs", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one");
    await ready(service);
    await batchesOf((each) => each.length > 0);
    await nats.kill();
    await nats.wipe();
    await nats.restart();
    await bus.whenConnected(60_000);
    await problem(service, /held: CONFIG has no commit/);
    expect(await plane.lastSequence("RENDERED")).toBe(0);
  });

  it("is held, and removes no policy, if only REGISTRY is recreated while it runs", async () => {
    await plane.workload("db", { labels: { app: "db" } });
    await plane.workload("web", { labels: { app: "web" } });
    await plane.commit({ [RULESET]: rules(5432) });
    const service = await start("one");
    await ready(service);
    const before = await batchesOf((each) => each.length > 0);
    plane.held = ({ read }) => (read?.registryRevision === 0n ? "REGISTRY ends at 0" : "");
    await bus.jsm.streams.delete(bus.names.stream("REGISTRY"));
    await ensureTopology(bus, { replicas: 1 });
    await problem(service, /held: REGISTRY ends at 0/);
    expect(await plane.batches()).toHaveLength(before.length);
  });
});
