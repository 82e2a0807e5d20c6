import { setImmediate } from "node:timers/promises";
import { fromBinary } from "@bufbuild/protobuf";
import type { Bus } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { eventually } from "@ringwall/testkit";
import { toHex, type VersionCheckpoint, VersionCheckpointSchema } from "@ringwall/wire";
import { loadReleased } from "./unpack-release.ts";

const SLOTS = ["a", "b"] as const;
const DEADLINE_MS = 180_000;

/** A workload and its head, as 0.3.2 keeps them. A tombstone has no digest. */
type ReleasedHead = readonly [string, { readonly version: number; readonly digest: string }];

/** Returns the id and the last version of the n-th pod that a cluster has deleted. */
export function deletedPod(n: number): { readonly id: string; readonly version: number } {
  return {
    id: `shop_checkout-7d9c6b5f48-${n.toString(36).padStart(5, "0")}`,
    version: 50 + (n % 50),
  };
}

/** A partition of the old release, or the one log. */
type Log = number | "log";

function partSubject({ names }: Bus, log: Log, slot: string, index: number): string {
  return `${names.prefix}.checkpoint.version.${log}.${slot}.${index}`;
}

/** Returns the parts in each used slot, the newest checkpoint first. */
async function readCheckpoints(bus: Bus, partition: Log): Promise<VersionCheckpoint[][]> {
  const checkpoints: VersionCheckpoint[][] = [];
  for (const slot of SLOTS) {
    const parts: VersionCheckpoint[] = [];
    while (parts.length < (parts[0]?.count ?? 1)) {
      const query = {
        last_by_subj: partSubject(bus, partition, slot, parts.length),
      };
      const record = await bus.jsm.streams.getMessage(bus.names.stream("CHECKPOINTS"), query);
      if (record === null) break;
      parts.push(fromBinary(VersionCheckpointSchema, record.data));
    }
    if (parts.length > 0) checkpoints.push(parts);
  }
  return checkpoints.sort(([a], [b]) => Number(b?.coveredSequence) - Number(a?.coveredSequence));
}

/** Returns the ids in either checkpoint of the one log, once it has one. */
export async function checkpointedIds(bus: Bus): Promise<Set<string>> {
  const read = async () => (await readCheckpoints(bus, "log")).flat();
  const parts = await eventually("a checkpoint", read, ({ length }) => length > 0, DEADLINE_MS);
  return new Set(parts.flatMap(({ heads }) => heads.map(({ workload }) => workload)));
}

/** Waits until each partition has a checkpoint that covers its last record. */
export async function awaitCheckpoints(bus: Bus, partitions: readonly number[]): Promise<void> {
  for (const partition of partitions) {
    const isCovered = async () => {
      const query = { last_by_subj: `${bus.names.prefix}.version.${partition}` };
      const last = await bus.jsm.streams.getMessage(bus.names.stream("VERSIONS"), query);
      const [newest] = (await readCheckpoints(bus, partition)).flat();
      return newest !== undefined && newest.coveredSequence >= (last?.seq ?? 0);
    };
    await eventually(`the checkpoint of partition ${partition}`, isCovered, Boolean, DEADLINE_MS);
  }
}

/**
 * Adds tombstones to both checkpoints of `partitions`, for their share of the first `count` deleted pods.
 * They are encoded by 0.3.2, which is unpacked in `root`. No version-keeper may be running.
 */
export async function injectTombstones(
  bus: Bus,
  root: string,
  partitions: readonly number[],
  count: number,
): Promise<void> {
  const released = loadReleased(root, "streams/src/index.ts");
  const stream = bus.jsm.jetstream();
  const pods = new Map<number, number[]>(partitions.map((partition) => [partition, []]));
  for (let n = 0; n < count; n += 1) {
    pods.get(partitionOf(deletedPod(n).id))?.push(n);
    // The connection must keep answering the server's pings.
    if (n % 10_000 === 0) await setImmediate();
  }
  for (const partition of partitions) {
    const [parts = []] = await readCheckpoints(bus, partition);
    if (parts[0] === undefined) throw new Error(`partition ${partition} has no checkpoint`);
    const { $typeName, totalDigest, ...frame } = parts[0];
    const heads = parts
      .flatMap((part) => part.heads)
      .map(
        ({ workload, version, digest }): ReleasedHead => [
          workload,
          { version: Number(version), digest: toHex(digest) },
        ],
      );
    for (const { id, version } of (pods.get(partition) ?? []).map(deletedPod))
      heads.push([id, { version, digest: "" }]);
    const payloads = runToEnd<Uint8Array[]>(released.encodeCheckpointParts(frame, heads));
    for (const slot of SLOTS) {
      for (const [index, payload] of payloads.entries())
        await stream.publish(partSubject(bus, partition, slot, index), payload, {
          timeout: DEADLINE_MS,
        });
    }
  }
}

function runToEnd<Result>(task: Generator<unknown, Result>): Result {
  for (;;) {
    const step = task.next();
    if (step.done) return step.value;
  }
}
