import type { Bus } from "../connection/connect.ts";
import { append } from "../driver/append.ts";
import { BALLAST_PART_BYTES, fetchBallast } from "./ballast.ts";
import { readReserveState, writeReserveState } from "./reserve-state.ts";
import type { ReserveWatch } from "./reserve-watch.ts";
import type { StoreRoom } from "./store-room.ts";

/** Interval between checks of a ballast that is in place. */
const CHECK_INTERVAL_MS = 30_000;

/** How long freed room is left to urgent writes before the ballast is stored again. */
const REFILL_DELAY_MS = 10_000;

/**
 * Keeps the ballast in the store, and deletes it when an urgent write needs its room. Any number of
 * instances may do so: the state's fence keeps one from overlooking a newer request.
 */
export class BallastKeeper {
  readonly #bus: Bus;
  readonly #room: StoreRoom;
  readonly #reserve: ReserveWatch;
  #isBusy = false;
  #dueMs = 0;
  /** Sequence of the last `freed` record that was read. */
  #freedAt = 0;

  constructor(bus: Bus, room: StoreRoom, reserve: ReserveWatch) {
    this.#bus = bus;
    this.#room = room;
    this.#reserve = reserve;
  }

  /** Does the work that is due. Call it every second. */
  poll(nowMs: number): void {
    if (this.#isBusy || !this.#bus.connected) return;
    if (this.#reserve.isStillKept && nowMs < this.#dueMs) return;
    this.#isBusy = true;
    void this.#maintain(nowMs)
      // Ignore errors: the next poll tries again.
      .catch(() => undefined)
      .finally(() => {
        this.#isBusy = false;
      });
  }

  async #maintain(nowMs: number): Promise<void> {
    const bus = this.#bus;
    const { state, sequence } = (await readReserveState(bus)) ?? {};
    if (state === "wanted") {
      await bus.jsm.streams.purge(bus.names.stream("BLOBS"), { filter: bus.names.ballast("*") });
      await writeReserveState(bus, "freed", sequence);
    } else if (state === "freed" && sequence !== this.#freedAt) {
      this.#freedAt = sequence ?? 0;
      this.#dueMs = nowMs + REFILL_DELAY_MS;
    } else if (state !== undefined && nowMs >= this.#dueMs) {
      const isComplete = await this.#refill(nowMs);
      if (state === "freed") await writeReserveState(bus, isComplete ? "kept" : "freed", sequence);
    }
  }

  /** Stores the missing records, as far as they fit. Returns true if none is missing afterwards. */
  async #refill(nowMs: number): Promise<boolean> {
    const bus = this.#bus;
    const { subjects, wantedParts } = await fetchBallast(bus);
    // A single server needs ballast as soon as it has its first commit.
    if (wantedParts > 0 || bus.nc.info?.cluster) this.#dueMs = nowMs + CHECK_INTERVAL_MS;
    for (let part = 0; part < wantedParts; part += 1) {
      const subject = bus.names.ballast(part);
      if (subjects.has(subject)) continue;
      if (!this.#room.fits(BALLAST_PART_BYTES)) return false;
      const payload = new Uint8Array(BALLAST_PART_BYTES);
      const effect = { kind: "append", tag: "", stream: "BLOBS", subject, payload } as const;
      const outcome = await this.#room.count(effect, () =>
        append(bus, effect, () => performance.now()),
      );
      if (!outcome.ok) return false;
    }
    return true;
  }
}
