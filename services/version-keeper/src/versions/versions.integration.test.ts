import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { unmarshal } from "@ringwall/rendered";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { ClaimRequestSchema, ClaimResponseSchema } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Rig, serviceFile } from "../testing/rig.ts";
import { body, inputsAt, StubRenderer } from "../testing/stub-renderer.ts";

const [A, B] = ["web-1", "web-2"];

describe("version assignment", () => {
  let nats: NatsServer;
  let rig: Rig;
  let renderer: StubRenderer;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());
  beforeEach(async () => {
    await nats.kill();
    await nats.wipe();
    await nats.restart();
    rig = await Rig.connect(nats);
    renderer = new StubRenderer(rig.bus);
  });
  afterEach(() => rig.close());

  /** Starts a keeper with a first commit and a REGISTRY of 100 records. */
  async function ready(flags: Readonly<Record<string, string>> = {}) {
    const keeper = await rig.keeper(flags);
    await rig.says(keeper, "");
    const inputs = await rig.firstCommit();
    await rig.registryTo(100);
    await rig.says(keeper, "");
    await renderer.awaitRequest();
    return { keeper, inputs };
  }

  it("assigns the next version to a changed body, and none to an unchanged one", async () => {
    const { inputs } = await ready();
    const at = (revision: number) => inputsAt(inputs, revision);
    await renderer.emit({
      inputs: at(1),
      full: true,
      set: { [A]: body(), [B]: body("10.0.0.1") },
    });
    await rig.hasSteps(A, "0>1");
    await renderer.emit({ inputs: at(2), set: { [A]: body("10.0.0.2") } });
    await renderer.emit({ inputs: at(3), set: { [A]: body("10.0.0.2"), [B]: body() } });
    await renderer.emit({ inputs: at(4), set: { [A]: body() } });
    await rig.hasSteps(A, "0>1", "1>2", "2>3");
    await rig.hasSteps(B, "0>1", "1>2");
    const records = await rig.versions();
    expect(records.map(({ record }) => record.case)).toEqual([
      "epochBegin",
      ...Array(4).fill("batch"),
    ]);
    const last = records.at(-1)?.record;
    expect(last?.case === "batch" && last.value.inputs?.registryRevision).toBe(4n);
  });

  it("writes a tombstone for a removal and keeps counting when the workload returns", async () => {
    const { inputs } = await ready();
    const at = (revision: number) => inputsAt(inputs, revision);
    await renderer.emit({
      inputs: at(1),
      full: true,
      set: { [A]: body(), [B]: body() },
    });
    await renderer.emit({ inputs: at(2), removed: [A] });
    await rig.hasSteps(A, "0>1", "gone@1");
    expect((await rig.policy(A)).error?.code).toBe("not_found");
    await renderer.emit({ inputs: at(3), set: { [A]: body() } });
    await rig.hasSteps(A, "0>1", "gone@1", "1>2");
    await renderer.emit({ inputs: at(4), full: true, set: { [A]: body() } });
    await rig.hasSteps(B, "0>1", "gone@1");
  });

  it("ignores a batch with older inputs, then requests and waits for a full batch", async () => {
    const { inputs } = await ready({ "want-full-ms": "50" });
    const at = (revision: number) => inputsAt(inputs, revision);
    await renderer.emit({ inputs: at(5), full: true, set: { [A]: body() } });
    await rig.hasSteps(A, "0>1");
    renderer.isWanted = false;
    await renderer.emit({ inputs: at(4), set: { [A]: body("10.0.0.1") } });
    await eventually("a full batch is wanted", () => renderer.isWanted);
    await renderer.emit({ inputs: at(6), set: { [A]: body("10.0.0.2") } });
    await renderer.emit({ inputs: at(7), full: true, set: { [A]: body("10.0.0.3") } });
    await rig.hasSteps(A, "0>1", "1>2");
    expect((await rig.policy(A)).policy?.inboundRules[0]?.peerCidrs).toEqual(["10.0.0.3/32"]);
  });

  it("applies no delta after a batch that was removed before it was read", async () => {
    const { keeper, inputs } = await ready();
    const at = (revision: number) => inputsAt(inputs, revision);
    await renderer.emit({ inputs: at(1), full: true, set: { [A]: body(), [B]: body() } });
    await rig.hasSteps(A, "0>1");
    await rig.end(keeper);
    const removed = await renderer.emit({ inputs: at(2), set: { [A]: body("10.0.0.1") } });
    await renderer.emit({ inputs: at(3), set: { [B]: body("10.0.0.2") } });
    await rig.bus.jsm.streams.deleteMessage("rw-RENDERED", removed, false);
    renderer.isWanted = false;
    await rig.keeper();
    await renderer.awaitRequest();
    await renderer.emit({ inputs: at(4), full: true, set: { [A]: body("10.0.0.1"), [B]: body() } });
    await rig.hasSteps(A, "0>1", "1>2");
    await rig.hasSteps(B, "0>1");
  });

  it("processes a split batch when its last part arrives", async () => {
    const { inputs } = await ready();
    const first = await renderer.message({
      inputs: inputsAt(inputs, 1),
      full: true,
      set: { [A]: body() },
    });
    const second = await renderer.message({
      inputs: inputsAt(inputs, 1),
      full: true,
      set: { [B]: body() },
    });
    first.count = 2;
    second.count = 2;
    second.index = 1;
    await renderer.append(first);
    await renderer.append(first);
    await renderer.append(second);
    await rig.hasSteps(A, "0>1");
    await rig.hasSteps(B, "0>1");
    expect(await rig.versions()).toHaveLength(2);
  });

  it("keeps the version of a refused workload and records when the refusal ends", async () => {
    const { inputs } = await ready();
    const at = (revision: number) => inputsAt(inputs, revision);
    await renderer.emit({ inputs: at(1), full: true, set: { [A]: body() } });
    await renderer.emit({ inputs: at(2), refused: { [A]: "too many peers" } });
    await renderer.emit({ inputs: at(3), set: { [A]: body() } });
    await eventually("three batches", async () => (await rig.versions()).length === 4);
    await rig.hasSteps(A, "0>1");
    const [, , refused, accepted] = await rig.versions();
    expect(refused?.record.value).toMatchObject({ refused: [{ workload: A }] });
    expect(accepted?.record.value).toMatchObject({ accepted: [A] });
  });

  it("creates no versions on a restart", async () => {
    const { keeper, inputs } = await ready();
    await renderer.emit({
      inputs: inputsAt(inputs, 1),
      full: true,
      set: { [A]: body(), [B]: body("10.0.0.9") },
    });
    await rig.hasSteps(B, "0>1");
    await rig.end(keeper);
    const before = (await rig.bus.jsm.streams.info("rw-VERSIONS")).state.last_seq;
    await rig.says(await rig.keeper(), "");
    await renderer.emit({ inputs: inputsAt(inputs, 2) });
    await eventually("the next batch", async () => (await rig.versions()).length === 3);
    await rig.hasSteps(A, "0>1");
    expect((await rig.bus.jsm.streams.info("rw-VERSIONS")).state.last_seq).toBe(before + 1);
  });

  it("serves old policies and a history of changes", async () => {
    const { inputs } = await ready();
    const at = (revision: number) => inputsAt(inputs, revision);
    await renderer.emit({ inputs: at(1), full: true, set: { [A]: body("10.0.0.1") } });
    await renderer.emit({ inputs: at(2), set: { [A]: body("10.0.0.1", "10.0.0.2") } });
    await renderer.emit({ inputs: at(3), removed: [A] });
    await renderer.emit({ inputs: at(4), set: { [A]: body() } });
    await rig.hasSteps(A, "0>1", "1>2", "gone@2", "2>3");
    const history = await rig.history(A);
    expect(
      history.entries.map(({ version, note, changes }) => [Number(version), note, changes.length]),
    ).toEqual([
      [3, "", 1],
      [2, "removed", 0],
      [2, "", 1],
      [1, "", 1],
    ]);
    expect(history.entries[2]?.changes[0]).toMatch(/^add peers .* \+10\.0\.0\.2\/32$/);
    const old = await rig.policy(A, 1);
    expect(old.policy?.version).toBe(1n);
    expect(old.policy?.inboundRules[0]?.peerCidrs).toEqual(["10.0.0.1/32"]);
    expect(old.inputs?.registryRevision).toBe(1n);
    expect((await rig.policy(A, 9)).error?.code).toBe("not_found");
    expect((await rig.policy("nobody")).error?.code).toBe("not_found");
  });

  it("returns a large policy in parts", async () => {
    const { inputs } = await ready();
    const peers = Array.from(
      { length: 40_000 },
      (_, n) => `10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`,
    );
    await renderer.emit({
      inputs: inputsAt(inputs, 1),
      full: true,
      set: { [A]: body(...peers) },
    });
    await rig.hasSteps(A, "0>1");
    const first = await rig.policy(A);
    expect(first.policy).toBeUndefined();
    expect(first.count).toBe(2);
    const second = await rig.policy(A, 0, 1);
    const policy = unmarshal(Buffer.concat([first.data, second.data]));
    expect(policy.inboundRules[0]?.peerCidrs).toHaveLength(40_000);
  });

  it("reports missing content in the history, and requests it again for a head", async () => {
    const { inputs } = await ready();
    await renderer.emit({
      inputs: inputsAt(inputs, 1),
      full: true,
      set: { [A]: body() },
    });
    await rig.hasSteps(A, "0>1");
    await rig.bus.jsm.streams.purge("rw-CONTENT");
    expect((await rig.history(A)).entries[0]?.note).toBe("content no longer kept");
    const wanted: string[] = [];
    rig.bus.nc.subscribe(rig.bus.names.internal("content.want"), {
      callback: () => {
        wanted.push("content");
        void renderer.put(body());
      },
    });
    expect((await rig.policy(A)).policy?.version).toBe(1n);
    expect(wanted).toHaveLength(1);
  });

  it("moves only the claiming workload above a version claim that contradicts the log", async () => {
    const { inputs } = await ready();
    await renderer.emit({
      inputs: inputsAt(inputs, 5),
      full: true,
      set: { [A]: body(), [B]: body() },
    });
    await rig.hasSteps(A, "0>1");
    const { epoch, digest } = await rig.policy(A);
    const claim = async (version: number, revision: number, other = digest) => {
      const request = create(ClaimRequestSchema, {
        workload: A,
        epoch,
        version: BigInt(version),
        digest: other,
        inputs: inputsAt(inputs, revision),
      });
      const subject = rig.bus.names.internal("version.claim.settle");
      const payload = toBinary(ClaimRequestSchema, request);
      const answer = await rig.bus.nc.request(subject, payload, { timeout: 5_000 });
      return fromBinary(ClaimResponseSchema, answer.data);
    };
    expect(await claim(1, 5)).toMatchObject({ moved: false, head: { version: 1n } });
    expect(await claim(9, 6)).toMatchObject({ error: { code: "refused" } });
    expect(await claim(9, 5)).toMatchObject({ moved: true, head: { version: 10n } });
    expect(await claim(10, 5, new Uint8Array(32))).toMatchObject({ head: { version: 11n } });
    expect(await claim(2 ** 21, 5)).toMatchObject({ error: { code: "held" } });
    await rig.hasSteps(A, "0>1", "1>10", "10>11");
    await rig.hasSteps(B, "0>1");
    await renderer.emit({ inputs: inputsAt(inputs, 6), set: { [A]: body("10.0.0.1") } });
    await rig.hasSteps(A, "0>1", "1>10", "10>11", "11>12");
  });

  it("continues with the inputs of a new commit", async () => {
    const { inputs } = await ready();
    await renderer.emit({
      inputs: inputsAt(inputs, 1),
      full: true,
      set: { [A]: body() },
    });
    await rig.commit([serviceFile("api", 80)]);
    const next = await rig.headInputs();
    await renderer.emit({ inputs: inputsAt(next, 1), set: { [A]: body("10.0.0.1") } });
    await rig.hasSteps(A, "0>1", "1>2");
  });

  it("requests a full batch when RENDERED is recreated, whether or not the keeper was running", async () => {
    const { keeper, inputs } = await ready({ "want-full-ms": "50" });
    const at = (revision: number) => inputsAt(inputs, revision);
    const set = { [A]: body("10.0.0.1"), [B]: body() };
    await renderer.emit({ inputs: at(1), full: true, set });
    await rig.hasSteps(A, "0>1");
    const recreate = async () => {
      renderer.isWanted = false;
      const { config } = await rig.bus.jsm.streams.info("rw-RENDERED");
      await rig.bus.jsm.streams.delete("rw-RENDERED");
      await rig.bus.jsm.streams.add(config);
    };
    await recreate();
    await eventually("a full batch is wanted", () => renderer.isWanted);
    await renderer.emit({ inputs: at(2), set: { [A]: body("10.0.0.2") } });
    await renderer.emit({ inputs: at(3), full: true, set: { [A]: body("10.0.0.3") } });
    await rig.hasSteps(A, "0>1", "1>2");
    await rig.hasSteps(B, "0>1", "gone@1");
    await rig.end(keeper);
    await recreate();
    await rig.says(await rig.keeper({ "want-full-ms": "50" }), "");
    await eventually("a full batch is wanted", () => renderer.isWanted);
    await renderer.emit({ inputs: at(4), full: true, set: { [A]: body("10.0.0.3") } });
    await renderer.emit({ inputs: at(5), set: { [A]: body("10.0.0.4") } });
    await rig.hasSteps(A, "0>1", "1>2", "2>3");
  });

  it("requests a full batch when batches were purged before it read them", async () => {
    const { keeper, inputs } = await ready({ "want-full-ms": "50" });
    const at = (revision: number) => inputsAt(inputs, revision);
    await renderer.emit({
      inputs: at(1),
      full: true,
      set: { [A]: body(), [B]: body() },
    });
    await rig.hasSteps(A, "0>1");
    await rig.end(keeper);
    await renderer.emit({ inputs: at(2), set: { [A]: body("10.0.0.2") } });
    await renderer.emit({ inputs: at(3), set: { [B]: body("10.0.0.3") } });
    const filter = rig.bus.names.rendered;
    await rig.bus.jsm.streams.purge("rw-RENDERED", { filter, keep: 1 });
    renderer.isWanted = false;
    await rig.says(await rig.keeper({ "want-full-ms": "50" }), "");
    await eventually("a full batch is wanted", () => renderer.isWanted);
    await rig.hasSteps(B, "0>1");
    const set = { [A]: body("10.0.0.2"), [B]: body("10.0.0.3") };
    await renderer.emit({ inputs: at(3), full: true, set });
    await rig.hasSteps(A, "0>1", "1>2");
    await rig.hasSteps(B, "0>1", "1>2");
  });
});
