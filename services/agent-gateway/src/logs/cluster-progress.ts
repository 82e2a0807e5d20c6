import { attempt, EffectFailed, type StoredRecord, type Task } from "@ringwall/actor";
import type { RegistryFollower } from "@ringwall/streams";
import type { GatewayContext } from "../context.ts";

/** A notice that took longer than this to arrive was retained or replayed. */
const MAX_DELAY_MS = 2000;

/** When a notice was stored, by the server's clock, and when it was read, by the monotonic one. */
interface Arrival {
  readonly storedUnixMs: number;
  readonly readMs: number;
}

/** Tracks how far a cluster's changes have come into REGISTRY. */
export class ClusterProgress {
  readonly #context: GatewayContext;
  readonly #follower: Pick<RegistryFollower, "catchUp">;
  #lastArrival: Arrival | undefined;
  #noticeMs = Number.NEGATIVE_INFINITY;
  #clearedMs = Number.NEGATIVE_INFINITY;
  #revision = 0;

  constructor(context: GatewayContext, follower: Pick<RegistryFollower, "catchUp">) {
    this.#context = context;
    this.#follower = follower;
  }

  /** The last monotonic time at which `revision` is known to have covered the whole cluster. */
  get noticeMs(): number {
    return this.#noticeMs;
  }

  /** The REGISTRY sequence of the last record that can change a route's endpoints. */
  get revision(): number {
    return this.#revision;
  }

  /** Follows the registrar's notices. Calls `noticed` when `noticeMs` advances. */
  start(noticed: () => void): void {
    const { tasks, names } = this.#context;
    tasks.keepFollowing(
      { stream: "OWNERS", filters: [names.clusterWatch], from: "last-per-subject" },
      {
        record: (record) => {
          if (record.payload.length > 0) tasks.start(this.#takeNotice(record, noticed));
        },
      },
    );
  }

  /** Call for each REGISTRY record that makes the renderers render. */
  noteChange(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
  }

  /** Call when REGISTRY was recreated or rolled back. */
  clear(): void {
    this.#noticeMs = Number.NEGATIVE_INFINITY;
    this.#clearedMs = this.#context.moment().monotonicMs;
    this.#revision = 0;
  }

  /** A notice can overtake the records that it vouches for, so it counts once those are read. */
  *#takeNotice({ timeUnixMs }: StoredRecord, noticed: () => void): Task<void> {
    const { monotonicMs, wallMs } = this.#context.moment();
    const arrival = { storedUnixMs: timeUnixMs, readMs: monotonicMs };
    const isLive =
      Math.abs(wallMs - timeUnixMs) <= MAX_DELAY_MS || keepsPace(this.#lastArrival, arrival);
    this.#lastArrival = arrival;
    if (!isLive || (yield* attempt(this.#follower.catchUp())) instanceof EffectFailed) return;
    if (monotonicMs <= Math.max(this.#noticeMs, this.#clearedMs)) return;
    this.#noticeMs = monotonicMs;
    noticed();
  }
}

/** True if two notices were read as far apart as they were stored. It needs no synchronized clocks. */
function keepsPace(last: Arrival | undefined, next: Arrival): boolean {
  if (last === undefined) return false;
  const storedIntervalMs = next.storedUnixMs - last.storedUnixMs;
  const readIntervalMs = next.readMs - last.readMs;
  return (
    storedIntervalMs > MAX_DELAY_MS && Math.abs(readIntervalMs - storedIntervalMs) <= MAX_DELAY_MS
  );
}
