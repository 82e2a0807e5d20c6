import type { StoredRecord } from "@ringwall/actor";
import {
  type PartitionOwner,
  PartitionOwnerSchema,
  readMessage,
  type WorkloadRecord,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { HEADER } from "../headers.ts";

/** True if the record is a delete or purge marker instead of a value. */
export function isRemoval({ headers }: Pick<StoredRecord, "headers">): boolean {
  return headers[HEADER.kvOperation] !== undefined || headers[HEADER.marker] !== undefined;
}

/** Decodes a workload's REGISTRY record. A damaged value is "unreadable", never "removed". */
export function readWorkload(
  id: string,
  stored: StoredRecord,
): WorkloadRecord | "removed" | "unreadable" {
  if (isRemoval(stored)) return "removed";
  const record = readMessage(WorkloadRecordSchema, stored.payload);
  return record?.id === id ? record : "unreadable";
}

/** Decodes the value of an OWNER key. Returns undefined if it is malformed. */
export function readOwner({ payload }: StoredRecord): PartitionOwner | undefined {
  return readMessage(PartitionOwnerSchema, payload);
}
