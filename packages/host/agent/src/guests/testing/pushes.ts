import { create, fromBinary } from "@bufbuild/protobuf";
import { bodyDigest, type Canonical, canonical, content, contentSets } from "@ringwall/rendered";
import {
  BodyManifestSchema,
  EnforcementMode,
  type GuestPush,
  GuestPushSchema,
  PeerSetSchema,
  Protocol,
  SetKind,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { digestBytes } from "../../digest.ts";
import { acceptPush } from "../accept-push.ts";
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

/** Builds a push that carries each guest's body whole. `revision` is the registry revision. */
export function wholePush(
  version: bigint,
  bodies: Readonly<Record<string, Body>>,
  revision = 5n,
): GuestPush {
  const push = create(GuestPushSchema, {
    inputs: [{ generation: 1n, configSequence: 1n, registryRevision: revision }],
    heads: Object.entries(bodies).map(([workload, policy], index) => ({
      workload,
      epoch: 1n,
      version,
      digest: digestBytes(bodyDigest(policy)),
      addresses: [`10.244.0.${index + 2}`],
      instance: `uid-${workload}`,
    })),
  });
  const sent = new Set<string>();
  for (const policy of Object.values(bodies)) {
    const { digest, objects } = content(policy, (known) => sent.has(known));
    for (const [name, bytes] of objects) {
      sent.add(name);
      if (name === digest) {
        push.manifests.push(fromBinary(BodyManifestSchema, bytes));
        continue;
      }
      const set = [...contentSets(policy).values()].find((each) => each.digest === name);
      push.sets.push({
        $typeName: "ringwall.v1.SetChange",
        kind: set?.kind === "endpoints" ? SetKind.ENDPOINTS : SetKind.PEERS,
        from: new Uint8Array(),
        to: Buffer.from(name, "hex"),
        added: fromBinary(PeerSetSchema, bytes).cidrs,
        removed: [],
      });
    }
  }
  return push;
}

/** Returns the guests after a whole push. */
export function stateWith(
  version: bigint,
  bodies: Readonly<Record<string, Body>>,
  before: GuestState = { ...NO_GUESTS, networks: ["10.244.0.0/24"] },
): GuestState {
  return acceptPush(before, before, wholePush(version, bodies)).state;
}
