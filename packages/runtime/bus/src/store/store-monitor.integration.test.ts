import { DiscardPolicy } from "@nats-io/jetstream";
import type { Outcome } from "@ringwall/actor";
import { readRoot } from "@ringwall/keys";
import { ALL_PARTITIONS } from "@ringwall/streams";
import { eventually, type NatsServer, startNats, testKeys } from "@ringwall/test-server";
import { afterEach, describe, expect, it } from "vitest";
import { append } from "../driver/append.ts";
import { type Bus, connectBus, ensureTopology, pushAccounts } from "../index.ts";
import { scriptActor } from "../testing/script-actor.ts";
import { StoreMonitor } from "./store-monitor.ts";

const MIB = 2 ** 20;
const WRITE_BYTES = 100_000;

let nats: NatsServer;
let bus: Bus;
afterEach(async () => {
  await bus.close();
  await nats.stop();
});

async function connect(
  options: Parameters<typeof startNats>[0],
  accountBytes?: number,
): Promise<void> {
  nats = await startNats(options);
  if (accountBytes !== undefined) await limitAccount(accountBytes);
  bus = await connectBus({ ...nats.access, name: "test" });
  await ensureTopology(bus);
}

/** Sets the storage limit of the control plane's account. */
async function limitAccount(storageBytes: number): Promise<void> {
  const root = await readRoot(await testKeys());
  const plane = root?.planes.get("rw");
  if (root === undefined || plane === undefined) throw new Error("the test keys have no root");
  const planes = new Map([["rw", { ...plane, control: { ...plane.control, storageBytes } }]]);
  // The server keeps the newer of two account JWTs, compared in whole seconds.
  await pushAccounts(nats.url, { ...root, planes }, Date.now() + 2000);
}

function write(watch: StoreMonitor, name: string, payload: Uint8Array): Promise<Outcome> {
  const subject = bus.names.blob(name, 0);
  const effect = { kind: "append", tag: name, stream: "BLOBS", subject, payload } as const;
  return append(bus, effect, () => performance.now(), watch);
}

/** Writes until the server refuses, and returns the failed outcome. */
async function refusal(watch: StoreMonitor) {
  for (let index = 0; index < 100; index += 1) {
    const outcome = await write(watch, `${index}`, new Uint8Array(WRITE_BYTES));
    if (!outcome.ok) return outcome;
  }
  throw new Error("nothing was refused");
}

describe("a write to full storage", () => {
  it.each([
    ["the server", { jetstream: "max_file_store: 3MB" }, undefined, "10023"],
    ["the account", {}, 3 * MIB, "10002"],
  ])(
    "fails immediately with `full` and the server's error when %s is full",
    async (_, options, limit, code) => {
      await connect(options, limit);
      const watch = new StoreMonitor(bus, undefined);
      const answer = await refusal(watch);
      expect(answer.code).toBe("full");
      expect(answer.detail).toContain(code);
      expect(answer).toMatchObject({ isStoreLimit: true });
      expect(watch.problems).toEqual([expect.stringMatching(/^rw-BLOBS rejects writes: \w+/)]);
    },
  );

  it.each([
    ["the server", { jetstream: "max_file_store: 3MB" }, undefined],
    ["the account", {}, 3 * MIB],
  ])(
    "is not reported as stored along with smaller writes when %s is full",
    async (_, options, limit) => {
      await connect(options, limit);
      const { actor, run, seen } = await scriptActor(bus);
      for (const partition of ALL_PARTITIONS) {
        const payload = new Uint8Array(partition % 8 === 3 ? 5 * WRITE_BYTES : 1);
        const fenced = { expect: { sequence: 0 }, write: `a:${partition}`, tag: `${partition}` };
        const subject = `rw.version.${partition}`;
        run({ kind: "append", stream: "VERSIONS", subject, payload, ...fenced });
      }
      const answers = () => seen.filter((message) => "tag" in message);
      await eventually("all answers", () => answers().length === 64);
      await actor.stop(500);
      expect(answers()).toContainEqual(expect.objectContaining({ code: "full" }));
      expect(answers()).toContainEqual(expect.objectContaining({ kind: "appended" }));
      for (const { tag, sequence } of answers().filter((each) => each.kind === "appended")) {
        const stored = await bus.jsm.streams.getMessage("rw-VERSIONS", { seq: sequence });
        expect(stored?.subject).toBe(`rw.version.${tag}`);
      }
    },
  );

  it("is reported until the stream has space again, even without further writes", async () => {
    await connect({});
    const { config } = await bus.jsm.streams.info("rw-BLOBS");
    const limited = { ...config, discard: DiscardPolicy.New, max_bytes: MIB };
    await bus.jsm.streams.update("rw-BLOBS", limited);
    const watch = new StoreMonitor(bus, undefined);
    expect((await refusal(watch)).detail).toContain("10077");
    let nowMs = 0;
    const look = () => {
      nowMs += 10_000;
      watch.poll(nowMs);
      return watch.refusing;
    };
    await eventually("how full it is", () => look() > 0 && watch.usedShare > 0.8);
    expect(watch.warnings).toEqual([expect.stringContaining("% full")]);
    expect(watch.refusing).toBe(1);
    await bus.jsm.streams.update("rw-BLOBS", { ...limited, max_bytes: 2 * MIB });
    await eventually("room", look, (refusing) => refusing === 0);
    const content = await bus.jsm.streams.info("rw-CONTENT");
    expect(content.state.bytes).toBeLessThan(WRITE_BYTES);
  });

  it("is foreseen for a stream that gets a limit while the service runs", async () => {
    await connect({}, 100 * MIB);
    const watch = new StoreMonitor(bus, undefined);
    await write(watch, "large", new Uint8Array(9 * WRITE_BYTES));
    let nowMs = 0;
    const look = () => {
      nowMs += 5000;
      watch.poll(nowMs);
      return watch.usedShare;
    };
    await eventually("the first measurement", look, (share) => share > 0);
    await bus.jsm.streams.update("rw-BLOBS", { discard: DiscardPolicy.New, max_bytes: MIB });
    await eventually("the stream's limit", look, (share) => share > 0.8);
    expect(watch.warnings).toEqual(["the store is 85 % full"]);
  });

  it("is no longer reported after the next successful write", async () => {
    await connect({ jetstream: "max_file_store: 3MB" });
    const watch = new StoreMonitor(bus, undefined);
    await refusal(watch);
    await bus.jsm.streams.purge("rw-BLOBS");
    expect((await write(watch, "next", new Uint8Array(1))).ok).toBe(true);
    expect(watch.problems).toEqual([]);
  });
});
