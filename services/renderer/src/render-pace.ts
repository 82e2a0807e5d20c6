import type { ChangeWidth } from "@ringwall/engine";
import { ALL_PARTITIONS } from "@ringwall/streams";
import { Throttle } from "./throttle.ts";

/** What a partition's `enforced` flags mean for the last render. */
interface FlagState {
  /** True if a flag still has to be stored. */
  isPending(partition: number): boolean;
  /** True if a flag was stored that the render did not read. */
  isUnread(partition: number): boolean;
}

/** Decides which renders wait for the throttle. Urgent changes and awaited flags interrupt a rest. */
export class RenderPace {
  readonly #throttle: Throttle;
  readonly #flags: FlagState;
  #isUrgent = false;
  /** Partitions that cannot emit a render until a further one has read their flags. */
  #awaitingFlags: readonly number[] = [];

  constructor(restMs: number, flags: FlagState) {
    this.#throttle = new Throttle(restMs);
    this.#flags = flags;
  }

  /** True if an urgent change has arrived since the last render began. */
  get isUrgent(): boolean {
    return this.#isUrgent;
  }

  /** True if a flag has arrived that keeps its partition from emitting the last render. */
  get hasAwaitedFlag(): boolean {
    return this.#awaitingFlags.some((partition) => this.#flags.isUnread(partition));
  }

  awaitsFlags(partition: number): boolean {
    return this.#awaitingFlags.includes(partition);
  }

  noteUrgent(): void {
    this.#isUrgent = true;
  }

  /** Returns the remaining time of the rest. */
  restMs(nowMs: number): number {
    return this.#isUrgent ? 0 : this.#throttle.waitMs(nowMs);
  }

  beginRender(nowMs: number): void {
    // A render that interrupts a rest to read flags also takes in new workloads. Their flags must
    // not interrupt it again, or a steady flow of new pods would prevent every rest.
    if (this.restMs(nowMs) === 0) this.#awaitingFlags = ALL_PARTITIONS;
    this.#isUrgent = false;
  }

  endRender(width: ChangeWidth, beganMs: number): void {
    this.#throttle.charge(width, beganMs);
    this.#awaitingFlags = this.#awaitingFlags.filter(
      (partition) => this.#flags.isPending(partition) || this.#flags.isUnread(partition),
    );
  }
}
