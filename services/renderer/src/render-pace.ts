import type { ChangeWidth } from "@ringwall/engine";
import { Throttle } from "./throttle.ts";

/** Decides which renders wait for the throttle. Urgent changes and awaited flags interrupt a rest. */
export class RenderPace {
  readonly #throttle: Throttle;
  #isUrgent = false;
  #interruptsRest = false;
  /** The workloads that get no body until a further render has read their flags. */
  #awaited: ReadonlySet<string> = new Set();

  constructor(restMs: number) {
    this.#throttle = new Throttle(restMs);
  }

  /** True if an urgent change has arrived since the last render began. */
  get isUrgent(): boolean {
    return this.#isUrgent;
  }

  /** True if a workload's flag is worth a render during a rest. */
  awaitsFlag(id: string): boolean {
    return this.#awaited.has(id);
  }

  noteUrgent(): void {
    this.#isUrgent = true;
  }

  /** Returns the remaining time of the rest. */
  restMs(nowMs: number): number {
    return this.#isUrgent ? 0 : this.#throttle.waitMs(nowMs);
  }

  beginRender(nowMs: number): void {
    this.#interruptsRest = this.restMs(nowMs) > 0;
    this.#isUrgent = false;
  }

  endRender(width: ChangeWidth, beganMs: number, unflagged: ReadonlySet<string>): void {
    this.#throttle.charge(width, beganMs);
    // A render that interrupts a rest to read flags also takes in new workloads. Their flags must
    // not interrupt it again, or a steady flow of new pods would prevent every rest.
    this.#awaited = this.#interruptsRest ? this.#awaited.intersection(unflagged) : unflagged;
  }
}
