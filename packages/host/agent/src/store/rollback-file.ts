import type { Failure } from "@ringwall/basics";
import { frame, unframe } from "@ringwall/files";
import type { PolicyRecord } from "../record.ts";
import { decodePolicyFile, encodePolicyFile } from "./policy-file.ts";
import type { PendingRollback } from "./policy-store.ts";

const ROLLBACK_MAGIC = "RWROLLB1";

/** Four big-endian 64-bit integers: epoch, version, milliseconds left, uptime in milliseconds. */
const HEADER_BYTES = 32;

/** A pending rollback read from a file, or why the file holds none. */
type ReadRollback = { readonly ok: true; readonly rollback: PendingRollback } | Failure;

/** Encodes a pending rollback: a header, then the policy file to return to. */
export function encodeRollbackFile(rollback: PendingRollback, uptimeMs: number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeBigUInt64BE(rollback.from.epoch, 0);
  header.writeBigUInt64BE(rollback.from.version, 8);
  header.writeBigUInt64BE(BigInt(Math.ceil(rollback.afterMs)), 16);
  header.writeBigUInt64BE(BigInt(Math.floor(uptimeMs)), 24);
  return frame(ROLLBACK_MAGIC, Buffer.concat([header, encodePolicyFile(rollback.to)]));
}

/**
 * Decodes a pending rollback and deducts the time since it was written. That time comes from the
 * machine's uptime, because the wall clock may be wrong. It is exact within one boot and a lower
 * bound across a reboot, so a rollback can be late but never early.
 */
export function decodeRollbackFile(bytes: Uint8Array, uptimeMs: number): ReadRollback {
  const framed = unframe(ROLLBACK_MAGIC, bytes);
  if (!framed.ok) return framed;
  const policy = decodePolicyFile(framed.value.subarray(HEADER_BYTES));
  if (!policy.ok) return policy;
  const header = Buffer.from(framed.value.subarray(0, HEADER_BYTES));
  const from = { epoch: header.readBigUInt64BE(0), version: header.readBigUInt64BE(8) };
  const savedMs = Number(header.readBigUInt64BE(24));
  const elapsedMs = uptimeMs >= savedMs ? uptimeMs - savedMs : uptimeMs;
  const afterMs = Math.max(0, Number(header.readBigUInt64BE(16)) - elapsedMs);
  return { ok: true, rollback: { to: policy.record, from, afterMs } };
}

/**
 * False if the file is a leftover: the host has moved on to a later policy, and the file could not
 * be deleted. Only the policy that came with a deadline may be undone.
 */
export function appliesTo({ to, from }: PendingRollback, latest: PolicyRecord): boolean {
  const isCovered =
    latest.epoch === from.epoch ? latest.policy.version <= from.version : latest.epoch < from.epoch;
  return isCovered && to.workload === latest.workload;
}
