import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { type Failure, failure } from "@ringwall/basics";
import { frame, unframe } from "@ringwall/files";
import { bodyDigest, canonical, ownRoutes, schemaLevelOf } from "@ringwall/rendered";
import { type Down, DownSchema, WorkloadPolicySchema } from "@ringwall/wire";
import { digestBytes, digestToHex } from "../digest.ts";
import type { PolicyRecord } from "../record.ts";

const POLICY_MAGIC = "RWPOLIC1";

/**
 * Field numbers that Down does not use. They hold the records for readers of schema levels 2, 3 and 5.
 * The message itself is the record for level 1.
 */
const LEVEL_FIELDS = { 2: 1000, 3: 1001, 5: 1002 } as const;

/** A policy read from a file, or the reason why the file is invalid. */
export type ReadPolicy = { readonly ok: true; readonly record: PolicyRecord } | Failure;

/** Encodes a policy file: the record as a Down message, in a checksummed frame. */
export function encodePolicyFile(record: PolicyRecord): Uint8Array {
  return frame(POLICY_MAGIC, encodeLevels(record));
}

function encodeLevels(record: PolicyRecord): Uint8Array {
  const encoded = encodeRecord(record);
  const level = schemaLevelOf(record.policy);
  if (level === 1) return encoded;
  if (level === 5) {
    return new BinaryWriter()
      .raw(encodeLevels(placeholderOf(record, 4)))
      .tag(LEVEL_FIELDS[5], WireType.LengthDelimited)
      .bytes(encoded)
      .finish();
  }
  const payload = new BinaryWriter()
    .raw(encodeRecord(placeholderOf(record, 1)))
    .tag(LEVEL_FIELDS[2], WireType.LengthDelimited)
    .bytes(level === 2 ? encoded : encodeRecord(placeholderOf(record, 2)));
  if (level > 2) payload.tag(LEVEL_FIELDS[3], WireType.LengthDelimited).bytes(encoded);
  return payload.finish();
}

function encodeRecord(record: PolicyRecord): Uint8Array {
  const message = create(DownSchema, {
    workloadId: record.workload,
    epoch: record.epoch,
    headVersion: record.policy.version,
    digest: digestBytes(record.digest),
    body: { case: "snapshot", value: record.policy },
  });
  if (record.inputs !== undefined) message.inputs = record.inputs;
  return toBinary(DownSchema, message);
}

/**
 * Returns the record that an agent of a lower schema level reads in place of the real one. Such an
 * agent would otherwise take the file for damaged, and use the previous policy, which may lack the
 * denials, or none at all. Level 1 gets the same mode and own routes, and no rules. Level 2 loses only
 * what interfaces and domains allow, and level 4 only the resets. The placeholder has version 0, so
 * that the gateway does not see a second body for a version.
 */
function placeholderOf(record: PolicyRecord, level: 1 | 2 | 4): PolicyRecord {
  const { mode, inboundRules, orderedRules } = record.policy;
  const outboundRoutes = ownRoutes(record.policy).map((route) => ({
    ...route,
    resetConnections: false,
  }));
  const withoutNames = orderedRules
    .filter(({ interfaces }) => interfaces.length === 0)
    .map((rule) => ({ ...rule, domains: [] }));
  const rules =
    level === 1 ? {} : { inboundRules, orderedRules: level === 2 ? withoutNames : orderedRules };
  const policy = canonical(create(WorkloadPolicySchema, { mode, outboundRoutes, ...rules }));
  return { ...record, policy, digest: bodyDigest(policy) };
}

function unwrap(message: Down): Down {
  const field = (number: number) => message.$unknown?.find(({ no }) => no === number);
  const wrapped = field(LEVEL_FIELDS[5]) ?? field(LEVEL_FIELDS[3]) ?? field(LEVEL_FIELDS[2]);
  if (wrapped === undefined) return message;
  return fromBinary(DownSchema, new BinaryReader(wrapped.data).bytes());
}

/**
 * Decodes a policy file and verifies the body's digest. Does not check which workload it belongs
 * to.
 */
export function decodePolicyFile(bytes: Uint8Array): ReadPolicy {
  const framed = unframe(POLICY_MAGIC, bytes);
  if (!framed.ok) return framed;
  try {
    const message = unwrap(fromBinary(DownSchema, framed.value));
    if (message.body.case !== "snapshot") return failure("the file contains no policy");
    const policy = canonical(message.body.value);
    const digest = bodyDigest(policy);
    if (digest !== digestToHex(message.digest)) {
      return failure("the policy in the file does not match its digest");
    }
    const { workloadId, epoch, inputs } = message;
    return { ok: true, record: { workload: workloadId, epoch, digest, inputs, policy } };
  } catch (thrown) {
    return failure(`it can't be read: ${String(thrown)}`);
  }
}
