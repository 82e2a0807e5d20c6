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

/** A head as a checkpoint or the start of an epoch lists it. Version 0 stands for no head. */
export interface StoredHead extends HeadState {
  readonly refusal?: string;
  readonly isWaiting?: true;
}

/** A workload's id and its head. */
export type HeadEntry = readonly [string, StoredHead];

/** One workload's version change from one body to another. */
export interface Advance {
  readonly workload: string;
  /** Empty for a first version and after a removal. */
  readonly fromDigest: string;
  readonly toDigest: string;
  readonly fromVersion: number;
  readonly toVersion: number;
}

/** The version changes that one render batch causes. */
export interface Advances {
  readonly advances: readonly Advance[];
  readonly tombstones: readonly { readonly workload: string; readonly version: number }[];
  readonly refused: readonly { readonly workload: string; readonly reason: string }[];
  readonly waiting: readonly string[];
  /** Workloads that are no longer refused or waiting, and keep their version. */
  readonly accepted: readonly string[];
  /** `VersionBatch.urgent`. Default: none. */
  readonly urgent?: readonly string[];
  /** Number of entries in the batch whose ids or digests are malformed. */
  readonly strangers: number;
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
  for (const workload of said.urgent ?? []) draft(workload.length).urgent.push(workload);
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
  for (const workload of said.waiting) draft(workload.length).waiting.push(workload);
  const last = batches.at(-1) ?? draft(0);
  return batches.map((batch) => {
    batch.more = batch !== last;
    const rendered = batch.more ? frame.before : frame.rendered;
    if (rendered !== undefined) batch.rendered = rendered;
    return create(VersionRecordSchema, { record: { case: "batch", value: batch } });
  });
}

/** Builds the records that start an epoch: several if the heads do not fit in one message. */
export function* buildEpochRecords(
  epoch: bigint,
  reason: string,
  entries: Iterable<HeadEntry>,
  inputs: Inputs | undefined,
): Generator<VersionRecord> {
  const parts = splitHeads(entries);
  for (const part of parts) {
    const value = { epoch, reason, heads: encodeHeads(part), more: part !== parts.at(-1), inputs };
    yield create(VersionRecordSchema, { record: { case: "epochBegin", value } });
  }
}

/** Splits heads into lists that each fit in one message. Returns at least one list. */
export function splitHeads(entries: Iterable<HeadEntry>): HeadEntry[][] {
  const parts: HeadEntry[][] = [[]];
  let bytes = 0;
  for (const entry of entries) {
    const [workload, { refusal = "" }] = entry;
    const size = ENTRY_BYTES + workload.length + Buffer.byteLength(refusal);
    bytes += size;
    if (bytes > PART_BYTES) {
      parts.push([]);
      bytes = size;
    }
    parts.at(-1)?.push(entry);
  }
  return parts;
}

export function encodeHeads(entries: readonly HeadEntry[]): Head[] {
  return entries.map(([workload, head]) => encodeHead(workload, head));
}

/** Converts a head to a protobuf message. */
export function encodeHead(workload: string, head: StoredHead): Head {
  return create(HeadSchema, {
    workload,
    version: BigInt(head.version),
    digest: fromHex(head.digest),
    removedUnixMs: BigInt(Math.trunc(head.removedUnixMs ?? 0)),
    refusal: head.refusal ?? "",
    isWaiting: head.isWaiting ?? false,
  });
}

/** The inverse of `encodeHeads`. Equal digests share one string. */
export function decodeHeads(heads: readonly Head[]): HeadEntry[] {
  const digests = new Map<string, string>();
  return heads.map(({ workload, version, digest: bytes, removedUnixMs, refusal, isWaiting }) => {
    const hex = toHex(bytes);
    const digest = digests.get(hex) ?? hex;
    digests.set(digest, digest);
    const head = {
      version: Number(version),
      digest,
      ...(removedUnixMs > 0n && { removedUnixMs: Number(removedUnixMs) }),
      ...(refusal !== "" && { refusal }),
      ...(isWaiting && { isWaiting }),
    };
    return [workload, head];
  });
}

/** Encodes a VERSIONS record. */
export function encodeVersionRecord(record: VersionRecord): Uint8Array<ArrayBuffer> {
  return toBinary(VersionRecordSchema, record);
}
