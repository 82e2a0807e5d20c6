import { create, toBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import { rowProblem } from "@ringwall/endpointmeta";
import { readOwner } from "@ringwall/logs";
import {
  type Encoded,
  type EndpointRow,
  encoded,
  type PartitionOwner,
  type RefusedRow,
  RefusedRowSchema,
  type RegistryPlace,
  RegistryPlaceSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { once } from "./parts.ts";

const problemOf = once<EndpointRow, string>(rowProblem);

/** A workload as REGISTRY holds it, with what readers may use of it. */
export interface StoredWorkload {
  /** As stored, unknown enum values included. */
  readonly record: WorkloadRecord;
  /** What readers get: bad rows are left out. The stored record itself if there are none. */
  readonly served: WorkloadRecord;
  /** Rows that are stored but not used. */
  readonly refused: readonly RefusedRow[];
  /** Revision of the value. */
  readonly sequence: number;
  /** What readers get, encoded: to do that for each list would be most of what a page costs here. */
  readonly bytes: Encoded;
}

/** Splits a stored record into what is used and what is refused. */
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

/** An owner key as REGISTRY holds it. */
export interface StoredOwner {
  readonly owner: PartitionOwner;
  readonly place: RegistryPlace;
}

/** An owner key with its place; undefined if its value can't be read. */
export function storedOwner(stored: StoredRecord): StoredOwner | undefined {
  const owner = readOwner(stored);
  return owner && { owner, place: registryPlace(stored.sequence, stored.timeUnixMs) };
}

/** A place in REGISTRY, with the server's time in whole milliseconds. */
export function registryPlace(revision: number, timeUnixMs: number): RegistryPlace {
  return create(RegistryPlaceSchema, {
    revision: BigInt(revision),
    timeUnixMs: BigInt(Math.trunc(timeUnixMs)),
  });
}
