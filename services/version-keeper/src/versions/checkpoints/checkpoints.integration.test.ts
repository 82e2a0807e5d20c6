import { fromBinary } from "@bufbuild/protobuf";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { VersionRecordSchema } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Rig } from "../../testing/rig.ts";
import { body, inputsAt, StubRenderer } from "../../testing/stub-renderer.ts";

const [A, B] = ["web-1", "web-2"];
const FAST = {
  "checkpoint-look-ms": "50",
  "checkpoint-records": "5",
  "held-check-ms": "100",
  "want-full-ms": "50",
  "trim-after-ms": "1",
};

function isRemoval(data: Uint8Array): boolean {
  const { record } = fromBinary(VersionRecordSchema, data);
  return record.case === "batch" && record.value.tombstones.length > 0;
}

describe("checkpoints, trimming and epochs", () => {
  let nats: NatsServer;
  let rig: Rig;
  let renderer: StubRenderer;
  let revision = 0;
  beforeEach(async () => {
    revision = 0;
    nats = await startNats();
    rig = await Rig.connect(nats);
    renderer = new StubRenderer(rig.bus);
  });
  afterEach(async () => {
    await rig.close();
    await nats.stop();
  });

  async function running(options: Readonly<Record<string, string>> = FAST) {
    const keeper = await rig.keeper(options);
    await rig.says(keeper, "");
    await rig.firstCommit();
    await rig.registryTo(1_000);
    await rig.says(keeper, "");
    await renderer.awaitRequest();
    return keeper;
  }

  /** Emits `count` batches that each change A. */
  async function change(count: number, full = false) {
    const inputs = await rig.headInputs();
    for (let n = 0; n < count; n += 1) {
      revision += 1;
      const peer = `10.0.${revision >> 8}.${revision & 255}`;
      const set = { [A]: body(peer), ...(full ? { [B]: body() } : {}) };
      await renderer.emit({ inputs: inputsAt(inputs, revision), full, set });
    }
  }

  async function checkpoints(): Promise<string[]> {
    const { state } = await rig.bus.jsm.streams.info("rw-CHECKPOINTS", {
      subjects_filter: "rw.checkpoint.version.>",
    });
    return Object.keys(state.subjects ?? {}).sort();
  }

  /** Returns a workload's head, retrying until a keeper answers. */
  async function head(workload: string) {
    const { policy, epoch } = await eventually(
      "an answer",
      () => rig.policy(workload).catch(() => undefined),
      (answer) => answer?.policy !== undefined,
      60_000,
    ).then((answer) => ({ policy: answer?.policy, epoch: answer?.epoch ?? 0n }));
    return { version: Number(policy?.version), epoch };
  }

  it("writes both checkpoint slots, trims the log, and restarts from the checkpoints", async () => {
    const keeper = await running();
    await change(1, true);
    await eventually("checkpoint a", async () => (await checkpoints()).length === 1);
    for (let round = 0; round < 4; round += 1) {
      await change(8);
      await stepsTo(revision);
    }
    await eventually("checkpoint b", async () => (await checkpoints()).length === 2);
    await eventually("a trimmed log", async () => (await rig.versions()).length < 30);
    const before = await head(A);
    expect(before.version).toBe(33);
    await rig.end(keeper);
    await rig.says(await rig.keeper(FAST), "");
    expect(await head(A)).toEqual(before);
    expect((await head(B)).version).toBe(1);
    await change(1);
    await eventually("the next version", async () => (await head(A)).version === 34);
  });

  it("trims recent VERSIONS records over the size limit, and RENDERED up to what it consumed", async () => {
    const small = { ...FAST, "trim-after-ms": "3600000", "versions-bytes": "4000" };
    const keeper = await running(small);
    await change(1, true);
    for (let round = 0; round < 6; round += 1) {
      await change(20);
      await stepsTo(revision);
    }
    const stored = async (stream: string, subject: string) => {
      const { state } = await rig.bus.jsm.streams.info(stream, { subjects_filter: subject });
      return Object.values(state.subjects ?? {}).reduce((sum, count) => sum + count, 0);
    };
    const isShort = (count: number) => count < revision / 2;
    const { names } = rig.bus;
    await eventually("a short VERSIONS", () => stored("rw-VERSIONS", names.versions), isShort);
    await eventually("a short RENDERED", () => stored("rw-RENDERED", names.rendered), isShort);
    const before = await head(A);
    await rig.end(keeper);
    await rig.says(await rig.keeper(small), "");
    expect(await head(A)).toEqual(before);
    await change(1);
    await stepsTo(revision);
  });

  it("trims RENDERED over the size limit, even if VERSIONS is small and no checkpoint is due", async () => {
    const limit = 40_000;
    await running({ ...FAST, "checkpoint-records": "1000", "versions-bytes": String(limit) });
    const inputs = await rig.headInputs();
    const idle = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`idle-${at}`, body()]));
    const bytesOf = async (stream: string) => (await rig.bus.jsm.streams.info(stream)).state.bytes;
    // Each start of a renderer emits every workload again.
    while (revision < 20) {
      revision += 1;
      const set = { ...idle, [A]: body(`10.0.0.${revision}`) };
      await renderer.emit({ inputs: inputsAt(inputs, revision), full: true, set });
    }
    await stepsTo(revision);
    expect(await bytesOf("rw-VERSIONS")).toBeLessThan(limit);
    await eventually("a small RENDERED", async () => (await bytesOf("rw-RENDERED")) <= limit);
    await change(1);
    await stepsTo(revision);
  });

  it("drops a removed workload's history from memory once it is trimmed, but keeps its version", async () => {
    await running();
    await change(1, true);
    const inputs = await rig.headInputs();
    await renderer.emit({ inputs: inputsAt(inputs, ++revision), removed: [B] });
    const removal = await eventually(
      "the removal",
      () =>
        rig.bus.jsm.streams.getMessage("rw-VERSIONS", {
          last_by_subj: rig.bus.names.versions,
        }),
      (message) => message !== null && isRemoval(message.data),
    );
    // The keeper remembers only sequences, and asks NATS for each record that it lists.
    const looksUpRemoval = async () => (await readsFor(B)).includes(removal?.seq ?? 0);
    await eventually("a history with the removal", looksUpRemoval);
    await eventually("a history without that look-up", async () => {
      await change(8);
      return !(await looksUpRemoval());
    });
    expect((await rig.history(B)).entries).toEqual([]);
    await change(1, true);
    expect((await head(B)).version).toBe(2);
  });

  /** Returns the sequences that are read from VERSIONS while a workload's history is listed. */
  async function readsFor(workload: string): Promise<number[]> {
    const { nc } = rig.bus;
    const sequences: number[] = [];
    const reads = nc.subscribe("$JS.API.STREAM.MSG.GET.rw-VERSIONS", {
      callback: (_, request) => void sequences.push(request.json<{ seq?: number }>().seq ?? 0),
    });
    await nc.flush();
    await rig.history(workload);
    await reads.drain();
    return sequences;
  }

  /** Waits until the log's last step reaches `version`, then returns the steps still in the log. */
  async function stepsTo(version: number): Promise<string[]> {
    return eventually(
      `version ${version}`,
      () => rig.steps(A),
      (steps) => steps.at(-1) === `${version - 1}>${version}`,
      60_000,
    );
  }

  it("starts an epoch from the checkpoint's heads when VERSIONS was recreated", async () => {
    const keeper = await running();
    await change(3, true);
    await stepsTo(3);
    await eventually("a checkpoint of version 3", async () => (await checkpoints()).length > 0);
    await change(6);
    await stepsTo(9);
    await eventually("both checkpoints", async () => (await checkpoints()).length === 2);
    const before = await head(A);
    await rig.end(keeper);
    await rig.bus.jsm.streams.delete("rw-VERSIONS");
    await rig.says(await rig.keeper(FAST), "");
    const after = await eventually(
      "a new epoch",
      () => head(A),
      ({ epoch }) => epoch > before.epoch,
    );
    expect(after.version).toBeGreaterThanOrEqual(3);
    await eventually("a full batch is wanted", () => renderer.isWanted);
    await change(1, true);
    await eventually("the next version", async () => (await head(A)).version === after.version + 1);
    expect((await head(B)).version).toBe(1);
  });

  it("starts an epoch when the log is rolled back while the keeper runs", async () => {
    const keeper = await running();
    await change(2, true);
    await stepsTo(2);
    await nats.kill();
    const copy = await nats.backup();
    await rig.serverBack();
    await rig.says(keeper, "");
    await change(3);
    await eventually("version 5", async () => (await head(A)).version === 5);
    const before = await head(A);
    await nats.kill();
    await nats.restore(copy);
    await rig.serverBack();
    const after = await eventually(
      "a new epoch",
      () => head(A),
      ({ epoch }) => epoch > before.epoch,
      60_000,
    );
    expect(after.version).toBe(5);
  });

  it("hands the log over when its keeper stops, with no extra version or epoch", async () => {
    const first = await running();
    await change(1, true);
    await stepsTo(1);
    const second = await rig.keeper(FAST);
    await rig.says(second, "");
    await rig.end(first);
    await change(1);
    await stepsTo(2);
    expect(await rig.steps(A)).toEqual(["0>1", "1>2"]);
    const epochs = (await rig.versions()).filter(({ record }) => record.case === "epochBegin");
    expect(epochs).toHaveLength(1);
  });
});
