/** A guest and the addresses that it holds. */
export interface BoundGuest {
  readonly workload: string;
  /** A policy applies only if it was rendered for this instance. Empty for guests other than pods. */
  readonly instance: string;
  readonly addresses: readonly string[];
  /** When the guest started, in Unix milliseconds. Present only if it had sent no packet by then. */
  readonly startedMs?: number;
  /** Since when it has had its addresses, in Unix milliseconds. It may have had others before. */
  readonly heldSinceMs?: number;
}

/** The guests that hold an address, with or without a policy. Addresses are canonical. */
export interface BoundGuests {
  readonly guests: readonly BoundGuest[];
  /** The prefixes from which the guests get their addresses. */
  readonly networks: readonly string[];
}
