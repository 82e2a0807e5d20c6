import { create } from "@bufbuild/protobuf";
import {
  bodyDigest,
  type Canonical,
  canonical,
  manifestOf,
  setsByDigest,
} from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import type { PolicyPosition } from "../policy-position.ts";
import type { Guest, GuestBody } from "./guest.ts";

/** A body with the sets that it refers to. */
export interface HeldBody extends GuestBody {
  /** By hex digest. */
  readonly sets: ReadonlyMap<string, Canonical<string[]>>;
}

/** A guest and its policy. `digest` differs from that of `body` if the body is a stand-in. */
export interface GuestRecord extends Guest, PolicyPosition {
  readonly body: HeldBody;
  /**
   * True if a gateway has withdrawn the guest, which is kept until it stops running. Not stored: a
   * restarted agent claims the guest, and a gateway withdraws it again.
   */
  readonly isDeparted: boolean;
}

/** A host's guests, by workload id. */
export interface GuestState {
  readonly guests: ReadonlyMap<string, GuestRecord>;
  readonly networks: readonly string[];
}

export const NO_GUESTS: GuestState = { guests: new Map(), networks: [] };

/** Indexes the sets of a policy by digest. */
export function createHeldBody(policy: Canonical<WorkloadPolicy>): HeldBody {
  // A decoded manifest would keep the buffer of its whole push in memory.
  const manifest = manifestOf(policy);
  return { digest: bodyDigest(policy), manifest, policy, sets: setsByDigest(policy) };
}

/**
 * Returns the body for a guest whose own is damaged or refused. It has the same mode and denies
 * both directions. Leaving the guest out would open it if it is exempt.
 */
export function createStandIn(mode: EnforcementMode): HeldBody {
  const closesOutbound = {
    match: { ruleId: "closed-out/any", protocol: Protocol.ANY, peerCidrs: ["0.0.0.0/0", "::/0"] },
    direction: RuleDirection.OUTBOUND,
    action: RuleAction.DENY,
    tier: RuleTier.ORDINARY,
    order: 1,
  };
  const policy = canonical(create(WorkloadPolicySchema, { mode, orderedRules: [closesOutbound] }));
  return createHeldBody(policy);
}

const CLOSING_DIGEST = createStandIn(EnforcementMode.ENFORCED).digest;

/** True for the stand-in of an enforced guest. */
export function isClosingStandIn({ digest }: GuestBody): boolean {
  return digest === CLOSING_DIGEST;
}

/** True if the guest has a stand-in instead of its own body. */
export function hasStandIn(record: GuestRecord): boolean {
  return record.body.digest !== record.digest;
}

export function isEnforced(record: GuestRecord | undefined): boolean {
  return record?.body.policy.mode === EnforcementMode.ENFORCED;
}
