import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Failure, failure } from "@ringwall/basics";
import { frame, unframe } from "@ringwall/files";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { DownSchema } from "@ringwall/wire";
import { digestBytes, digestToHex } from "../digest.ts";
import type { PolicyRecord } from "../record.ts";
import { unwrapPolicy } from "./old-formats/wrapped-policy.ts";

const POLICY_MAGIC = "RWPOLIC1";

/** A policy read from a file, or the reason why the file is invalid. */
export type ReadPolicy = { readonly ok: true; readonly record: PolicyRecord } | Failure;

/** Encodes a policy file: the record as a Down message, in a checksummed frame. */
export function encodePolicyFile(record: PolicyRecord): Uint8Array {
  const message = create(DownSchema, {
    workloadId: record.workload,
    epoch: record.epoch,
    headVersion: record.policy.version,
    digest: digestBytes(record.digest),
    body: { case: "snapshot", value: record.policy },
  });
  if (record.inputs !== undefined) message.inputs = record.inputs;
  return frame(POLICY_MAGIC, toBinary(DownSchema, message));
}

/**
 * Decodes a policy file and verifies the body's digest. Does not check which workload it belongs
 * to.
 */
export function decodePolicyFile(bytes: Uint8Array): ReadPolicy {
  const framed = unframe(POLICY_MAGIC, bytes);
  if (!framed.ok) return framed;
  try {
    const message = unwrapPolicy(fromBinary(DownSchema, framed.value));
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
