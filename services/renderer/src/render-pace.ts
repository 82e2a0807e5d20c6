import type { ChangeWidth } from "@ringwall/engine";
import { ALL_PARTITIONS } from "@ringwall/streams";
import { Throttle } from "./throttle.ts";

/** What a partition's `enforced` marks mean for the last render. */
interface MarkState {
  /** True if a mark still has to be stored. */
  isPending(partition: number): boolean;
  /** True if a mark was stored that the render did not read. */
  isUnread(partition: number): boolean;
}

/** Decides which renders wait for the throttle. Urgent changes and awaited marks interrupt a rest. */
export class RenderPace {
  readonly #throttle: Throttle;
  readonly #marks: MarkState;
  #isUrgent = false;
  /** Partitions that cannot emit a render until a further one has read their marks. */
  #awaitingMarks: readonly number[] = [];

  constructor(restMs: number, marks: MarkState) {
    this.#throttle = new Throttle(restMs);
    this.#marks = marks;
  }

  /** True if an urgent change has arrived since the last render began. */
  get isUrgent(): boolean {
    return this.#isUrgent;
  }

  /** True if a mark has arrived that keeps its partition from emitting the last render. */
  get hasAwaitedMark(): boolean {
    return this.#awaitingMarks.some((partition) => this.#marks.isUnread(partition));
  }

  awaitsMarks(partition: number): boolean {
    return this.#awaitingMarks.includes(partition);
  }

  noteUrgent(): void {
    this.#isUrgent = true;
  }

  /** Returns the remaining time of the rest. */
  restMs(nowMs: number): number {
    return this.#isUrgent ? 0 : this.#throttle.waitMs(nowMs);
  }

  beginRender(nowMs: number): void {
    // A render that interrupts a rest to read marks also takes in new workloads. Their marks must
    // not interrupt it again, or a steady flow of new pods would prevent every rest.
    if (this.restMs(nowMs) === 0) this.#awaitingMarks = ALL_PARTITIONS;
    this.#isUrgent = false;
  }

  endRender(width: ChangeWidth, beganMs: number): void {
    this.#throttle.charge(width, beganMs);
    this.#awaitingMarks = this.#awaitingMarks.filter(
      (partition) => this.#marks.isPending(partition) || this.#marks.isUnread(partition),
    );
  }
}
