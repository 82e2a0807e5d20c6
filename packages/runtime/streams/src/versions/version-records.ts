import { create, toBinary } from "@bufbuild/protobuf";
import {
  fromHex,
  type Head,
  HeadSchema,
  type Inputs,
  type LogPosition,
  toHex,
  type VersionBatch,
  VersionBatchSchema,
  type VersionRecord,
  VersionRecordSchema,
  type VersionStep,
} from "@ringwall/wire";
import { PART_BYTES } from "../objects.ts";

/** The current policy version of one workload. */
export interface HeadState {
  readonly version: number;
  /** Hex digest of the body; empty in a tombstone, the head of a removed workload. */
  readonly digest: string;
  /** When the workload was removed. Only the tombstones in checkpoints and epochs have it. */
  readonly removedUnixMs?: number;
}

/** One workload's version change from one body to another. */
export interface Advance {
  readonly workload: string;
  /** Empty for a first version and after a removal. */
  readonly fromDigest: string;
  readonly toDigest: string;
  readonly fromVersion: number;
  readonly toVersion: number;
}

/** The version changes that one render batch causes in its partition. */
export interface Advances {
  readonly advances: readonly Advance[];
  readonly tombstones: readonly { readonly workload: string; readonly version: number }[];
  readonly refused: readonly { readonly workload: string; readonly reason: string }[];
  /** Workloads whose refusal is cleared without a version change. */
  readonly accepted: readonly string[];
  /** Number of invalid entries in the batch: malformed ids, or ids from another partition. */
  readonly strangers: number;
  /** The render batch's bit mask of the partitions that changed with it. Default: unknown. */
  readonly changedPartitions?: bigint;
}

/** Upper bound of an entry's size without its strings: tags, lengths, versions and two digests. */
const ENTRY_BYTES = 120;

/** The fields that all records of one batch share. */
interface BatchFrame {
  readonly epoch: bigint;
  readonly inputs: Inputs;
  /** The RENDERED position before this batch. Every record but the last stores this one. */
  readonly before: LogPosition | undefined;
  readonly rendered: LogPosition | undefined;
  readonly timeUnixMs: number;
}

/** Builds the VERSIONS records of one batch: several if it does not fit in one message. */
export function buildBatchRecords(
  { epoch, inputs, ...frame }: BatchFrame,
  said: Omit<Advances, "strangers">,
): VersionRecord[] {
  const timeUnixMs = BigInt(Math.trunc(frame.timeUnixMs));
  const batches: VersionBatch[] = [];
  /** The current record's steps, keyed by new digest, then old digest. */
  let steps = new Map<string, Map<string, VersionStep>>();
  let bytes = 0;
  /** Returns a record with room for one more entry, starting a new record if needed. */
  const draft = (textBytes: number): VersionBatch => {
    const last = batches.at(-1);
    bytes += ENTRY_BYTES + textBytes;
    if (last !== undefined && bytes <= PART_BYTES) return last;
    const next = create(VersionBatchSchema, { epoch, inputs, timeUnixMs });
    batches.push(next);
    steps = new Map();
    bytes = ENTRY_BYTES + textBytes;
    return next;
  };
  for (const { workload, fromDigest, toDigest, fromVersion, toVersion } of said.advances) {
    const batch = draft(workload.length);
    const leading = steps.get(toDigest) ?? new Map<string, VersionStep>();
    let step = leading.get(fromDigest);
    if (step === undefined) {
      const [from, to] = [fromHex(fromDigest), fromHex(toDigest)];
      step = { $typeName: "ringwall.v1.VersionStep", fromDigest: from, toDigest: to, advances: [] };
      steps.set(toDigest, leading.set(fromDigest, step));
      batch.steps.push(step);
    }
    step.advances.push({
      $typeName: "ringwall.v1.WorkloadAdvance",
      workload,
      fromVersion: BigInt(fromVersion),
      toVersion: BigInt(toVersion),
    });
  }
  for (const { workload, version } of said.tombstones) {
    const tombstone = { workload, version: BigInt(version) };
    draft(workload.length).tombstones.push({ $typeName: "ringwall.v1.Tombstone", ...tombstone });
  }
  for (const { workload, reason } of said.refused) {
    const { refused } = draft(workload.length + Buffer.byteLength(reason));
    refused.push({ $typeName: "ringwall.v1.RefusedWorkload", workload, reason });
  }
  for (const workload of said.accepted) draft(workload.length).accepted.push(workload);
  const last = batches.at(-1) ?? draft(0);
  return batches.map((batch) => {
    batch.more = batch !== last;
    batch.changedPartitions = said.changedPartitions ?? 0n;
    const rendered = batch.more ? frame.before : frame.rendered;
    if (rendered !== undefined) batch.rendered = rendered;
    return create(VersionRecordSchema, { record: { case: "batch", value: batch } });
  });
}

/** Builds the records that start an epoch: several if the heads do not fit in one message. */
export function buildEpochRecords(
  epoch: bigint,
  reason: string,
  heads: Iterable<readonly [string, HeadState]>,
  inputs: Inputs | undefined,
): VersionRecord[] {
  return splitHeads(heads).map((part, index, parts) => {
    const value = { epoch, reason, heads: part, more: index < parts.length - 1, inputs };
    return create(VersionRecordSchema, { record: { case: "epochBegin", value } });
  });
}

/** Converts heads to protobuf, in lists that each fit in one message. Returns at least one list. */
export function splitHeads(heads: Iterable<readonly [string, HeadState]>): Head[][] {
  const parts: Head[][] = [[]];
  let bytes = 0;
  for (const [workload, head] of heads) {
    bytes += ENTRY_BYTES + workload.length;
    if (bytes > PART_BYTES) {
      parts.push([]);
      bytes = ENTRY_BYTES + workload.length;
    }
    parts.at(-1)?.push(encodeHead(workload, head));
  }
  return parts;
}

/** Converts a head to a protobuf message. */
export function encodeHead(workload: string, head: HeadState): Head {
  return create(HeadSchema, {
    workload,
    version: BigInt(head.version),
    digest: fromHex(head.digest),
    removedUnixMs: BigInt(Math.trunc(head.removedUnixMs ?? 0)),
  });
}

/** The inverse of `encodeHead`. */
export function decodeHead({ version, digest, removedUnixMs }: Head): HeadState {
  const head = { version: Number(version), digest: toHex(digest) };
  return removedUnixMs === 0n ? head : { ...head, removedUnixMs: Number(removedUnixMs) };
}

/** Encodes a VERSIONS record. */
export function encodeVersionRecord(record: VersionRecord): Uint8Array<ArrayBuffer> {
  return toBinary(VersionRecordSchema, record);
}
