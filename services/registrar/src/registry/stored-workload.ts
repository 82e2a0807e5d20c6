import { create, toBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import { rowProblem } from "@ringwall/endpointmeta";
import { readOwner } from "@ringwall/streams";
import {
  type Encoded,
  type EndpointRow,
  encoded,
  memoize,
  type PartitionOwner,
  Presence,
  type RefusedRow,
  RefusedRowSchema,
  type RegistryPlace,
  RegistryPlaceSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
} from "@ringwall/wire";

const problemOf = memoize<EndpointRow, string>(rowProblem);

/** A workload as stored in REGISTRY, plus the form served to readers. */
export interface StoredWorkload {
  /** As stored, unknown enum values included. */
  readonly record: WorkloadRecord;
  /** The record without its refused rows. The same object as `record` if there are none. */
  readonly served: WorkloadRecord;
  /** Rows that are stored but not used. */
  readonly refused: readonly RefusedRow[];
  /** Revision of the value. */
  readonly sequence: number;
  /** `served`, pre-encoded. Encoding it per request would dominate the cost of a list page. */
  readonly bytes: Encoded;
  /** True if the stored value is unreadable, and `record` is the last one that was not. */
  readonly isUnreadable?: true;
}

/** Separates a stored record's usable rows from its refused ones. */
export function storedWorkload(
  record: WorkloadRecord,
  sequence: number,
  payload: Uint8Array,
): StoredWorkload {
  const refused: RefusedRow[] = [];
  for (const row of record.rows) {
    const reason = problemOf(row);
    if (reason !== "") refused.push(create(RefusedRowSchema, { workload: record.id, row, reason }));
  }
  const isGood = (row: EndpointRow) => problemOf(row) === "";
  const served = refused.length === 0 ? record : { ...record, rows: record.rows.filter(isGood) };
  const bytes = encoded(served === record ? payload : toBinary(WorkloadRecordSchema, served));
  return { record, served, refused, sequence, bytes };
}

/** Serves a workload whose record is unreadable as expired, which is how `nextWorkload` renders it. */
export function unreadableWorkload(known: StoredWorkload, sequence: number): StoredWorkload {
  const served = { ...known.served, presence: Presence.EXPIRED };
  const bytes = encoded(toBinary(WorkloadRecordSchema, served));
  return { ...known, served, bytes, sequence, isUnreadable: true };
}

/** The value and position of a partition's OWNER key. */
export interface StoredOwner {
  readonly owner: PartitionOwner;
  readonly place: RegistryPlace;
}

/** Decodes an OWNER record, or returns undefined if it is unreadable. */
export function storedOwner(stored: StoredRecord): StoredOwner | undefined {
  const owner = readOwner(stored);
  return owner && { owner, place: registryPosition(stored.sequence, stored.timeUnixMs) };
}

/** Builds a REGISTRY position from a revision and its server timestamp, in whole milliseconds. */
export function registryPosition(revision: number, timeUnixMs: number): RegistryPlace {
  return create(RegistryPlaceSchema, {
    revision: BigInt(revision),
    timeUnixMs: BigInt(Math.trunc(timeUnixMs)),
  });
}
