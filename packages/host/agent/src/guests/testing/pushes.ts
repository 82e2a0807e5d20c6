import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { unwrap } from "@ringwall/basics";
import {
  type Canonical,
  canonical,
  describeSet,
  GuestDecoder,
  GuestEncoder,
} from "@ringwall/rendered";
import {
  EnforcementMode,
  type GuestPush,
  GuestPushSchema,
  InputsSchema,
  Protocol,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { type AcceptedPush, acceptPush, decodePush } from "../accept-push.ts";
import { type GuestState, NO_GUESTS } from "../guest-record.ts";

type Body = Canonical<WorkloadPolicy>;

/** Builds a body with one rule that allows `peers` to reach a TCP port. */
export function body(
  port: number,
  peers: string[],
  mode: EnforcementMode = EnforcementMode.ENFORCED,
): Body {
  const ports = [{ start: port, end: port }];
  const inboundRules = [{ ruleId: "r/tcp", peerCidrs: peers, protocol: Protocol.TCP, ports }];
  return canonical(create(WorkloadPolicySchema, { mode, inboundRules }));
}

/** Builds the next push of an encoder. `revision` is the registry revision. */
export function nextPush(
  encoder: GuestEncoder,
  version: bigint,
  bodies: Readonly<Record<string, Body>>,
  revision = 5n,
): GuestPush {
  const position = { generation: 1n, configSequence: 1n, registryRevision: revision };
  const inputs = create(InputsSchema, position);
  const guests = Object.entries(bodies).map(([workload, policy], index) => {
    const [instance, addresses] = [`uid-${workload}`, [`10.244.0.${index + 2}`]];
    return { workload, epoch: 1n, version, inputs, instance, addresses, policy };
  });
  const encoded = encoder.encode(guests, []);
  const push = create(GuestPushSchema, { ...encoded, sets: encoded.sets.map(describeSet) });
  return fromBinary(GuestPushSchema, toBinary(GuestPushSchema, push));
}

/** Builds a push that builds on no other. */
export function wholePush(
  version: bigint,
  bodies: Readonly<Record<string, Body>>,
  revision = 5n,
): GuestPush {
  return nextPush(new GuestEncoder(), version, bodies, revision);
}

/** Validates a push that builds on no other. */
export function acceptWhole(before: GuestState, push: GuestPush): AcceptedPush {
  return acceptPush(before, unwrap(decodePush(new GuestDecoder(), push, [before])));
}

/** Returns the guests after a whole push. */
export function stateWith(
  version: bigint,
  bodies: Readonly<Record<string, Body>>,
  before: GuestState = { ...NO_GUESTS, networks: ["10.244.0.0/24"] },
): GuestState {
  return acceptWhole(before, wholePush(version, bodies)).state;
}
