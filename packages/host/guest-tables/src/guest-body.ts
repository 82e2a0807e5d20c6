import { create } from "@bufbuild/protobuf";
import { bodyDigest, type Canonical, canonical } from "@ringwall/rendered";
import {
  type BodyDigest,
  EnforcementMode,
  memoize,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";

/** A policy body of one or more guests. */
export interface GuestBody {
  /** Computed when it is first read. A change of peers or ports reaches the kernel without it. */
  readonly digest: BodyDigest;
  /** Its version has no meaning. */
  readonly policy: Canonical<WorkloadPolicy>;
}

class PolicyBody implements GuestBody {
  readonly policy: Canonical<WorkloadPolicy>;

  constructor(policy: Canonical<WorkloadPolicy>) {
    this.policy = policy;
  }

  get digest(): BodyDigest {
    return bodyDigest(this.policy);
  }
}

/** Returns the one body of a policy object. */
export const guestBody: (policy: Canonical<WorkloadPolicy>) => GuestBody = memoize(
  (policy: Canonical<WorkloadPolicy>) => new PolicyBody(policy),
);

/**
 * Returns the body for a guest whose own is damaged or refused. It has the same mode and denies
 * both directions. Leaving the guest out would open it if it is exempt.
 */
export function standInFor(mode: EnforcementMode): GuestBody {
  return standIns.getOrInsertComputed(mode, createStandIn);
}

const standIns = new Map<EnforcementMode, GuestBody>();

function createStandIn(mode: EnforcementMode): GuestBody {
  const closesOutbound = {
    match: { ruleId: "closed-out/any", protocol: Protocol.ANY, peerCidrs: ["0.0.0.0/0", "::/0"] },
    direction: RuleDirection.OUTBOUND,
    action: RuleAction.DENY,
    tier: RuleTier.ORDINARY,
    order: 1,
  };
  const policy = canonical(create(WorkloadPolicySchema, { mode, orderedRules: [closesOutbound] }));
  return guestBody(policy);
}

const CLOSING_DIGEST = standInFor(EnforcementMode.ENFORCED).digest;

/** True for the stand-in of an enforced guest. */
export function isClosingStandIn(body: GuestBody): boolean {
  const { inboundRules, orderedRules } = body.policy;
  return inboundRules.length === 0 && orderedRules.length === 1 && body.digest === CLOSING_DIGEST;
}
