import type { BodyWithSets } from "@ringwall/guest-tables";
import { type BodyDigest, EnforcementMode } from "@ringwall/wire";
import type { PolicyPosition } from "../policy-position.ts";
import type { Guest } from "./guest.ts";

/** A guest and its policy. `digest` differs from that of `body` if the body is a stand-in. */
export interface GuestRecord extends Guest, PolicyPosition {
  /** Has all its peers, also those of wide sets. */
  readonly body: BodyWithSets;
  /** The body as the gateway sent it, if it names wide sets. Not stored: a gateway sends it again. */
  readonly named?: BodyWithSets | undefined;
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
  /** See `GuestList.closedForeign`. Only the state that is saved or loaded has it, and only if there are any. */
  readonly closedForeign?: ReadonlySet<string>;
}

export const NO_GUESTS: GuestState = { guests: new Map(), networks: [] };

/** True if the guest has a stand-in instead of its own body. */
export function hasStandIn(record: GuestRecord): boolean {
  return record.body.digest !== record.digest;
}

/** Returns the digest under which a gateway knows the guest's version; undefined after a restart, if that is another. */
export function versionDigest({ named, digest, inputs }: GuestRecord): BodyDigest | undefined {
  return named?.digest ?? (inputs?.wideSets === undefined ? digest : undefined);
}

export function isEnforced(record: GuestRecord | undefined): boolean {
  return record?.body.policy.mode === EnforcementMode.ENFORCED;
}
