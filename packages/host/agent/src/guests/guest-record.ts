import { standInFor } from "@ringwall/guest-tables";
import { withVersion } from "@ringwall/rendered";
import { isBelow } from "@ringwall/streams";
import { type BodyDigest, EnforcementMode, type Inputs, memoize } from "@ringwall/wire";
import { olderReason, otherDigestReason, type PolicyPosition } from "../policy-position.ts";
import type { PolicyRecord } from "../record.ts";
import type { Guest } from "./guest.ts";

/** A guest and its policy. */
export interface GuestRecord extends Guest, Omit<PolicyPosition, "digest"> {
  /** Set if `body` is a stand-in: the digest of the guest's own body, or empty if that is not known. */
  readonly lostDigest?: BodyDigest | "";
  /**
   * True if a gateway has withdrawn the guest, which is kept until it stops running. Not stored: a
   * restarted agent claims the guest, and a gateway withdraws it again.
   */
  readonly isDeparted: boolean;
}

/** The guests of `GuestList.closedForeign`, each with the inputs at which it was enforced, if known. */
export type Closings = ReadonlyMap<string, Inputs | undefined>;

/** A host's guests, by workload id. */
export interface GuestState {
  readonly guests: ReadonlyMap<string, GuestRecord>;
  readonly networks: readonly string[];
  /** Only the state that is saved or loaded has them, and only if there are any. */
  readonly closings?: Closings;
}

export const NO_GUESTS: GuestState = { guests: new Map(), networks: [] };

/** True if the guest has a stand-in instead of its own body. */
export function hasStandIn({ lostDigest }: GuestRecord): boolean {
  return lostDigest !== undefined;
}

/** Returns a guest with a stand-in for the body that has this mode and digest. */
export function withStandIn(
  guest: Omit<GuestRecord, "body">,
  mode: EnforcementMode,
  lostDigest: BodyDigest | "",
): GuestRecord {
  return { ...guest, body: standInFor(mode), lostDigest };
}

/** Returns the digest under which a gateway knows the guest's version; undefined if its body has wide sets. */
export function versionDigest({ body, inputs }: GuestRecord): BodyDigest | undefined {
  return inputs?.wideSets === undefined ? body.digest : undefined;
}

export function isEnforced(record: GuestRecord | undefined): boolean {
  return record?.body.policy.mode === EnforcementMode.ENFORCED;
}

/** Like `staleReason`, for a guest. Newer wide sets give its version another body. */
export function staleGuestReason(have: GuestRecord, push: GuestRecord): string | undefined {
  const older = olderReason(have, push);
  if (older !== undefined || have.version !== push.version || have.epoch !== push.epoch)
    return older;
  if (push.inputs?.wideSets !== undefined && isBelow(have.inputs, push.inputs)) return undefined;
  const [one, other] = [have, push].map(({ lostDigest, body }) => lostDigest ?? body.digest);
  return one && other && one !== other ? otherDigestReason(push) : undefined;
}

/** Computes its digest and its policy on demand, because most are replaced before anything reads them. */
class GuestPolicyRecord implements PolicyRecord {
  readonly workload: string;
  readonly epoch: bigint;
  readonly inputs: Inputs | undefined;
  readonly #guest: GuestRecord;
  #policy: PolicyRecord["policy"] | undefined;

  constructor(guest: GuestRecord) {
    this.workload = guest.workload;
    this.epoch = guest.epoch;
    this.inputs = guest.inputs;
    this.#guest = guest;
  }

  get digest(): BodyDigest {
    return this.#guest.body.digest;
  }

  get policy(): PolicyRecord["policy"] {
    this.#policy ??= withVersion(this.#guest.body.policy, this.#guest.version);
    return this.#policy;
  }
}

/** Returns a guest's policy in the form of a host's. */
export const policyRecordOf: (guest: GuestRecord) => PolicyRecord = memoize(
  (guest: GuestRecord) => new GuestPolicyRecord(guest),
);
