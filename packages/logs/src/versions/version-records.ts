import { create, toBinary } from "@bufbuild/protobuf";
import {
  fromHex,
  type Head,
  HeadSchema,
  type Inputs,
  type LogPosition,
  type VersionBatch,
  VersionBatchSchema,
  type VersionRecord,
  VersionRecordSchema,
  type VersionStep,
} from "@ringwall/wire";
import { PART_BYTES } from "../objects.ts";

/** The present version of one workload. */
export interface HeadState {
  readonly version: number;
  /** Body as hex digits; empty for a removed workload, whose counter is kept for ever. */
  readonly digest: string;
}

/** One workload's advance from one body to another. */
export interface Advance {
  readonly workload: string;
  /** Empty for a first version and after a removal. */
  readonly fromDigest: string;
  readonly toDigest: string;
  readonly fromVersion: number;
  readonly toVersion: number;
}

/** What a batch does to the versions of its partition. */
export interface Advances {
  readonly advances: readonly Advance[];
  readonly tombstones: readonly { readonly workload: string; readonly version: number }[];
  readonly refused: readonly { readonly workload: string; readonly reason: string }[];
  /** No longer refused, and without an advance. */
  readonly accepted: readonly string[];
  /** Names that have no place in this batch: malformed ids or another partition's. */
  readonly strangers: number;
}

/** Upper bound of what one entry takes besides its texts: tags, lengths, versions, two digests. */
const ENTRY_BYTES = 120;

/** What every record of one batch names. */
interface BatchFrame {
  readonly epoch: bigint;
  readonly inputs: Inputs;
  /** Position before this batch, for every record but the last. */
  readonly before: LogPosition | undefined;
  readonly rendered: LogPosition | undefined;
  readonly timeUnixMs: number;
}

/** Records of one batch: one, or several when it does not fit a message. */
export function batchRecords(
  { epoch, inputs, ...frame }: BatchFrame,
  said: Omit<Advances, "strangers">,
): VersionRecord[] {
  const timeUnixMs = BigInt(Math.trunc(frame.timeUnixMs));
  const batches: VersionBatch[] = [];
  /** By the body that they lead to, and the one that they start from. */
  let steps = new Map<string, Map<string, VersionStep>>();
  let bytes = 0;
  /** The record that has room for one entry more. */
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
    const rendered = batch.more ? frame.before : frame.rendered;
    if (rendered !== undefined) batch.rendered = rendered;
    return create(VersionRecordSchema, { record: { case: "batch", value: batch } });
  });
}

/** Records that begin an epoch: one, or several when its heads do not fit a message. */
export function epochRecords(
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

/** Heads in the form of the contract, in lists that each fit a message; at least one list. */
export function splitHeads(heads: Iterable<readonly [string, HeadState]>): Head[][] {
  const parts: Head[][] = [[]];
  let bytes = 0;
  for (const [workload, head] of heads) {
    bytes += ENTRY_BYTES + workload.length;
    if (bytes > PART_BYTES) {
      parts.push([]);
      bytes = ENTRY_BYTES + workload.length;
    }
    parts.at(-1)?.push(storedHead(workload, head));
  }
  return parts;
}

/** A head in the form of the contract. */
export function storedHead(workload: string, head: HeadState): Head {
  const { version, digest } = head;
  return create(HeadSchema, { workload, version: BigInt(version), digest: fromHex(digest) });
}

/** Bytes of a record. */
export function recordBytes(record: VersionRecord): Uint8Array<ArrayBuffer> {
  return toBinary(VersionRecordSchema, record);
}
