import type { BodyObjects } from "../content/body-objects.ts";
import type { NamedSets } from "../content/wide-list.ts";
import type { GuestRecord } from "../logs/guest-index.ts";

/** What a host holds for one guest, apart from the version. */
export interface GuestPlacement {
  /** The instance that the host's policy for the guest belongs to; empty if unknown. */
  instance: string;
  /** The instance of the last head sent, which the host may hold without having acknowledged it. */
  sentInstance: string;
  /** The record of the last head that the host acknowledged in this session, or was found to have. */
  delivered: GuestRecord | undefined;
  /** The record with the addresses that the guest has given up, while a peer may allow any of them. */
  widened: GuestRecord | undefined;
  /** Digest of the claimed body until that body is loaded or found missing; otherwise empty. */
  claimed: string;
  /** `GuestClaim.inForce` in hex, until the guest is sent a head or is found to have it; otherwise empty. */
  inForce: string;
  /** The objects that the host is known to hold for the guest. */
  onHost: BodyObjects | undefined;
  /** The wide sets that the host has acknowledged with `onHost`. */
  setsOnHost: NamedSets | undefined;
  /** The wide sets of the last head sent. */
  sentSets: NamedSets | undefined;
  /** True if this gateway has read the record that removes the guest. */
  hasLeft: boolean;
}
