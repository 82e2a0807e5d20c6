import { differsOnlyWhereUpdated, type RulesetListing } from "../table/compare.ts";
import type { ExternalChangeTracker } from "./external-change-tracker.ts";

/**
 * A listing of the table. Undefined if the table is not, or may not be, the one that was loaded.
 */
type PendingListing = Promise<RulesetListing | undefined>;

/** Lists the table. */
type ListTable = () => PendingListing;

/**
 * The reference for drift detection: the listing of the chains as they were loaded. Listing takes
 * three times as long as changing a rule. So while the monitor shows that no other process has
 * touched the table, the listing is deferred to the next drift check, which needs one anyway.
 */
export class ReferenceListing {
  #state:
    | {
        readonly kind: "unread";
        readonly tracker: ExternalChangeTracker;
        readonly former: PendingListing | "none";
      }
    | {
        readonly kind: "read";
        /** Resolves once the listing no longer depends on the kernel or the monitor. */
        readonly reading: Promise<unknown>;
        readonly listing: PendingListing;
      };

  /**
   * Lists the table immediately, unless `tracker` began before the load and still holds. `former` is
   * the listing from before an incremental update.
   */
  constructor(
    print: ListTable,
    tracker?: ExternalChangeTracker,
    former: PendingListing | "none" = "none",
  ) {
    if (tracker?.isUnchanged === true) {
      this.#state = { kind: "unread", tracker, former };
      return;
    }
    const reading = print();
    this.#state = { kind: "read", reading, listing: verifyAgainst(former, reading) };
  }

  /** Defined once the listing has started. Await it before changing the table. */
  get reading(): Promise<unknown> | undefined {
    return this.#state.kind === "read" ? this.#state.reading : undefined;
  }

  /**
   * Returns the reference to use after an incremental rule change. A deferred one is reused, so its
   * `ExternalChangeTracker` must hold for the whole time.
   */
  afterUpdate(print: ListTable, tracker: ExternalChangeTracker | undefined): ReferenceListing {
    return this.#state.kind === "unread"
      ? this
      : new ReferenceListing(print, tracker, this.#state.listing);
  }

  /** Returns the reference listing, taking it now if it was deferred. */
  read(print: ListTable): PendingListing {
    if (this.#state.kind === "read") return this.#state.listing;
    const listing = print();
    return this.offer(listing, listing);
  }

  /**
   * Returns the reference listing. If that was deferred, `listing` becomes it. `dumped` resolves once
   * the kernel has been read for `listing`, which by default has happened since the last load.
   */
  offer(listing: PendingListing, dumped: Promise<unknown> = Promise.resolve()): PendingListing {
    if (this.#state.kind === "unread") {
      const { tracker, former } = this.#state;
      const reading = dumped.then(() => tracker.confirm());
      const confirmed = reading.then((isConfirmed) => (isConfirmed ? listing : undefined));
      this.#state = { kind: "read", reading, listing: verifyAgainst(former, confirmed) };
    }
    return this.#state.listing;
  }
}

/**
 * Returns `reading` only if it matches `former` outside the parts that the update wrote. Otherwise,
 * tampering from before the update would become part of the reference.
 */
async function verifyAgainst(
  former: PendingListing | "none",
  reading: PendingListing,
): PendingListing {
  if (former === "none") return reading;
  const [before, after] = await Promise.all([former, reading]);
  return before !== undefined && after !== undefined && differsOnlyWhereUpdated(before, after)
    ? after
    : undefined;
}
