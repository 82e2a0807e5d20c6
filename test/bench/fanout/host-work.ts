import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  apply,
  bodyDigest,
  type Canonical,
  canonical,
  delta,
  withVersion,
} from "@ringwall/rendered";
import {
  AckStatus,
  DownSchema,
  EnforcementMode,
  fromHex,
  Protocol,
  toHex,
  UpSchema,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";

const PEERS = Array.from({ length: 20 }, (_, index) => `10.240.0.${index}/32`);
const BEFORE = withVersion(policy("10.251.0.1/32"), 1n);
const AFTER = withVersion(policy("10.251.0.2/32"), 2n);

/** A typical push for a fleet-wide change: a delta that replaces one peer. */
export const PUSH = toBinary(
  DownSchema,
  create(DownSchema, {
    workloadId: "a-1000",
    session: 1_800_000_000n,
    seq: 2n,
    epoch: 1n,
    headVersion: 2n,
    digest: fromHex(bodyDigest(AFTER)),
    body: { case: "delta", value: delta(BEFORE, AFTER) },
  }),
);

/**
 * Does the minimum that any host must do with a push: decode it, apply it and verify the digest.
 * Returns the encoded acknowledgement.
 */
export function workOfHost(push: Uint8Array): Uint8Array {
  const { body, digest, session, epoch, headVersion: version, seq } = fromBinary(DownSchema, push);
  if (body.case !== "delta") throw new Error(`a host was sent a ${body.case}, not a delta`);
  const actual = bodyDigest(apply(BEFORE, body.value));
  if (actual !== toHex(digest)) throw new Error(`the body has digest ${actual}`);
  const ack = { epoch, version, digest, seq, status: AckStatus.APPLIED };
  return toBinary(UpSchema, create(UpSchema, { session, body: { case: "ack", value: ack } }));
}

function policy(changing: string): Canonical<WorkloadPolicy> {
  const rule = (ruleId: string, peerCidrs: string[], port: number) => ({
    ruleId,
    peerCidrs,
    protocol: Protocol.TCP,
    ports: [{ start: port, end: port }],
  });
  const inboundRules = [
    rule("app-0/in/tcp", PEERS, 443),
    rule("everywhere/in/tcp", ["10.250.0.0/16", changing], 9100),
  ];
  const mode = EnforcementMode.ENFORCED;
  return canonical(create(WorkloadPolicySchema, { mode, inboundRules }));
}
