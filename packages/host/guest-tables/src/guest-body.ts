import { create } from "@bufbuild/protobuf";
import {
  bodyDigest,
  type Canonical,
  canonical,
  manifestOf,
  setsByDigest,
} from "@ringwall/rendered";
import {
  type BodyDigest,
  type BodyManifest,
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";

/** A policy body of one or more guests. Guests with the same digest share one object. */
export interface GuestBody {
  readonly digest: BodyDigest;
  /** Names each rule's peer set by digest, so that equal sets are found without comparing them. */
  readonly manifest: BodyManifest;
  /** The assembled body. Its version has no meaning. */
  readonly policy: Canonical<WorkloadPolicy>;
}

/** A body with the sets that it refers to. */
export interface BodyWithSets extends GuestBody {
  /** By hex digest. */
  readonly sets: ReadonlyMap<string, Canonical<string[]>>;
}

/** Indexes the sets of a policy by digest. */
export function createBodyWithSets(policy: Canonical<WorkloadPolicy>): BodyWithSets {
  // A decoded manifest would keep the buffer of its whole push in memory.
  const manifest = manifestOf(policy);
  return { digest: bodyDigest(policy), manifest, policy, sets: setsByDigest(policy) };
}

/**
 * Returns the body for a guest whose own is damaged or refused. It has the same mode and denies
 * both directions. Leaving the guest out would open it if it is exempt.
 */
export function createStandIn(mode: EnforcementMode): BodyWithSets {
  const closesOutbound = {
    match: { ruleId: "closed-out/any", protocol: Protocol.ANY, peerCidrs: ["0.0.0.0/0", "::/0"] },
    direction: RuleDirection.OUTBOUND,
    action: RuleAction.DENY,
    tier: RuleTier.ORDINARY,
    order: 1,
  };
  const policy = canonical(create(WorkloadPolicySchema, { mode, orderedRules: [closesOutbound] }));
  return createBodyWithSets(policy);
}

const CLOSING_DIGEST = createStandIn(EnforcementMode.ENFORCED).digest;

/** True for the stand-in of an enforced guest. */
export function isClosingStandIn({ digest }: GuestBody): boolean {
  return digest === CLOSING_DIGEST;
}
