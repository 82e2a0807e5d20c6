import { type GuestState, NO_GUESTS } from "../guests/guest-record.ts";

/** The guests that a store holds at boot. They never have addresses. */
export interface StoredGuests {
  /** The guests of the last completed `save`. */
  readonly saved: GuestState;
  /** Like `saved`, with any newer policies that only reached `prepare`. */
  readonly latest: GuestState;
  /** True if guests were stored, but it is no longer known which. */
  readonly isLost: boolean;
  /** One message per damaged or missing file. Empty on a healthy start. */
  readonly faults: readonly string[];
}

/**
 * Stores the policies of a host's guests. Calls must not overlap. A failure rejects with AgentError
 * `store-unwritable`.
 */
export interface GuestStore {
  /** Damage is reported in `faults`, never thrown. A guest whose policy is lost gets a stand-in. */
  load(): Promise<StoredGuests>;
  /** Records guests that are about to be installed. */
  prepare?(state: GuestState): Promise<void>;
  /** Records the installed guests. */
  save(state: GuestState): Promise<void>;
}

/** Returns what a store that has saved `state` loads. */
export function restoreGuests(state: GuestState = NO_GUESTS): StoredGuests {
  const guests = new Map(state.guests);
  for (const [id, guest] of guests) guests.set(id, { ...guest, addresses: [], isDeparted: false });
  const saved = { ...state, guests };
  return { saved, latest: saved, isLost: false, faults: [] };
}
