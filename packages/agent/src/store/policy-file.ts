import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { DownSchema } from "@ringwall/wire";
import { digestBytes, digestToHex } from "../digest.ts";
import type { PolicyRecord } from "../record.ts";
import { frame, unframe } from "./frame.ts";

const POLICY_MAGIC = "RWPOLIC1";

/** A policy read from a file, or the reason why the file is invalid. */
export type ReadPolicy =
  | { readonly ok: true; readonly record: PolicyRecord }
  | { readonly ok: false; readonly why: string };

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
    const message = fromBinary(DownSchema, framed.payload);
    if (message.body.case !== "snapshot") return { ok: false, why: "it holds no policy" };
    const policy = canonical(message.body.value);
    const digest = bodyDigest(policy);
    if (digest !== digestToHex(message.digest)) {
      return { ok: false, why: "its body does not match its digest" };
    }
    const { workloadId, epoch, inputs } = message;
    return { ok: true, record: { workload: workloadId, epoch, digest, inputs, policy } };
  } catch (thrown) {
    return { ok: false, why: `it can't be read: ${String(thrown)}` };
  }
}
