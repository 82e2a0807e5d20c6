import type { Inbox } from "@ringwall/actor";
import { isClustered } from "../connection/cluster-info.ts";
import type { Bus } from "../connection/connect.ts";
import type { Readers } from "../driver/readers.ts";
import { type ReserveState, readReserveState } from "./reserve-state.ts";

/**
 * Knows whether the reserve is in use. While it is `kept`, the state is read again only after a
 * reader of its key has reported something. Any other state is polled, because it can expire without
 * a record. So is that of a cluster, where a reader may be on a replica that lags.
 */
export class ReserveWatch {
  readonly #bus: Bus;
  #readers: Readers | undefined;
  #isFollowing = false;
  /** Counts the reader's messages. */
  #notices = 0;
  /** That count at the start of the last read, if it found `kept`. */
  #keptAt: number | undefined;
  #isInUse = false;
  #isReading = false;

  constructor(bus: Bus) {
    this.#bus = bus;
  }

  /** True if only urgent writes may use the store's room. */
  get isInUse(): boolean {
    return this.#isInUse;
  }

  /** True if the state is known to be still `kept`, so that nobody needs to read it. */
  get isStillKept(): boolean {
    const isWatched = this.#readers?.isQuiet(this.#bus.names.reserveState) ?? false;
    return isWatched && this.#keptAt === this.#notices;
  }

  /** Supplies the readers with which to follow the key. */
  attach(readers: Readers): void {
    this.#readers = readers;
  }

  /** Reads the state if it may have changed. Call it every second. */
  poll(): void {
    if (this.#isReading || !this.#bus.connected || this.isStillKept) return;
    if (!this.#isFollowing && !isClustered(this.#bus.nc)) this.#follow();
    this.#isReading = true;
    void this.read().finally(() => {
      this.#isReading = false;
    });
  }

  /** Reads the state now. Returns undefined if OWNERS can't be read. */
  async read(): Promise<ReserveState | undefined> {
    const notices = this.#notices;
    const state = (await readReserveState(this.#bus))?.state;
    this.#keptAt = state === "kept" ? notices : undefined;
    if (state !== undefined) this.#isInUse = state !== "kept";
    return state;
  }

  #follow(): void {
    if (this.#readers === undefined) return;
    const inbox: Inbox = {
      full: false,
      whenRoom: (call) => call(),
      deliver: ({ kind }) => {
        this.#notices += 1;
        if (kind === "reader-lost") this.#isFollowing = false;
      },
    };
    const key = this.#bus.names.reserveState;
    this.#isFollowing = true;
    this.#readers.follow(
      { kind: "follow", reader: key, stream: "OWNERS", filters: [key], from: "last-per-subject" },
      inbox,
    );
  }
}
