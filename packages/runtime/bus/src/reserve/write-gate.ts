/**
 * Keeps room in the store for quarantines and revocations. See ADR 35.
 *
 *     ordinary write ─▶ refused if it would use the last 5% of a limit, or the freed ballast's room
 *     urgent write ───▶ if NATS refuses it: state `wanted` ─▶ ballast deleted ─▶ written again
 */
import { setTimeout as delay } from "node:timers/promises";
import { type AppendEffect, failure, type Outcome } from "@ringwall/actor";
import { STORE_FULL, type StreamName } from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import { isStoreLimit } from "../driver/append.ts";
import { STORE_RESERVED_RATIO } from "../store/store-usage.ts";
import { writeReserveState } from "./reserve-state.ts";
import { ReserveWatch } from "./reserve-watch.ts";
import { type StoreRoom, sizeOf } from "./store-room.ts";

type Treatment = "ordinary" | "urgent" | "ungated";

/**
 * How a stream's writes are treated unless they say `isUrgent`. A quarantine or revocation passes
 * through the urgent streams, which receive little else once the ordinary ones are closed. Checkpoints
 * replace each other, and let logs be trimmed. The streams in memory have a limit of their own.
 */
const TREATMENT: Readonly<Record<string, Treatment>> = {
  CONFIG: "urgent",
  BLOBS: "ordinary",
  REGISTRY: "ordinary",
  TOKENS: "ordinary",
  RENDERED: "urgent",
  CONTENT: "urgent",
  VERSIONS: "urgent",
  CHECKPOINTS: "ungated",
  AUDIT: "ordinary",
  FLOWS: "ordinary",
  HISTORY: "ordinary",
  OWNERS: "ungated",
  STATUS: "ungated",
} satisfies Record<StreamName, Treatment>;

/** How long an urgent write waits for a version-keeper to delete the ballast. */
const FREE_DEADLINE_MS = 10_000;
const FREE_POLL_MS = 100;

/** After NATS has refused one, ordinary writes pause until a change of state would have been read. */
const BACKOFF_MS = 2_000;

const ONLY_URGENT = "only quarantines and revocations are accepted";
const NO_RESERVE =
  "the room for quarantines and revocations is used up, or no version-keeper runs to free it";

/** Decides which writes may use the store's last room. All writes of a service pass through it. */
export class WriteGate {
  readonly reserve: ReserveWatch;
  readonly #bus: Bus;
  readonly #room: StoreRoom;
  #freeing: Promise<void> | undefined;
  #lastRefusal: { readonly outcome: Outcome; readonly atMs: number } | undefined;

  constructor(bus: Bus, room: StoreRoom) {
    this.#bus = bus;
    this.#room = room;
    this.reserve = new ReserveWatch(bus);
  }

  /** Returns why an ordinary write of this size would be refused, if it would. */
  refusalOf(bytes: number): string | undefined {
    if (this.reserve.isInUse)
      return `${STORE_FULL}: NATS has reached a storage limit, so ${ONLY_URGENT}`;
    const limit = this.#room.exceededBy(bytes);
    return (
      limit &&
      `${STORE_FULL}: above ${STORE_RESERVED_RATIO * 100}% of ${limit.what}, ${ONLY_URGENT}`
    );
  }

  /** Performs `write`, which stores the effect, unless the room is kept for urgent writes. */
  async pass(effect: AppendEffect, write: () => Promise<Outcome>): Promise<Outcome> {
    const treatment = TREATMENT[effect.stream];
    if (treatment === "ungated") return write();
    const counted = async () => {
      const outcome = await this.#room.count(effect, write);
      if (isStoreLimit(outcome)) this.#room.noteRefusal();
      return outcome;
    };
    return (effect.isUrgent ?? treatment === "urgent")
      ? this.#passUrgent(counted)
      : this.#passOrdinary(sizeOf(effect), counted);
  }

  async #passOrdinary(bytes: number, write: () => Promise<Outcome>): Promise<Outcome> {
    const refusal = this.refusalOf(bytes);
    if (this.reserve.isInUse && this.#room.limit === undefined) this.#room.noteRefusal();
    if (refusal !== undefined) return failure("full", refusal);
    const last = this.#lastRefusal;
    if (last !== undefined && performance.now() - last.atMs < BACKOFF_MS) return last.outcome;
    const outcome = await write();
    if (isStoreLimit(outcome)) this.#lastRefusal = { outcome, atMs: performance.now() };
    return outcome;
  }

  async #passUrgent(write: () => Promise<Outcome>): Promise<Outcome> {
    const first = await write();
    if (!isStoreLimit(first)) return first;
    this.#freeing ??= this.#freeReserve().finally(() => {
      this.#freeing = undefined;
    });
    await this.#freeing;
    const second = await write();
    return !second.ok && isStoreLimit(second)
      ? failure("full", `${second.detail}; ${NO_RESERVE}`)
      : second;
  }

  async #freeReserve(): Promise<void> {
    await writeReserveState(this.#bus, "wanted");
    const untilMs = performance.now() + FREE_DEADLINE_MS;
    while ((await this.reserve.read()) === "wanted" && performance.now() < untilMs) {
      await delay(FREE_POLL_MS);
    }
  }
}
