import { addCount } from "../add-count.ts";

/** Keeps at most one value for each workload, and counts the workloads that have each value. */
export class Tally<Value> {
  readonly #values = new Map<string, Value>();
  readonly #counts = new Map<Value, number>();

  get size(): number {
    return this.#values.size;
  }

  count(value: Value): number {
    return this.#counts.get(value) ?? 0;
  }

  /** Sets or clears a workload's value. */
  set(workload: string, value: Value | undefined): void {
    const former = this.#values.get(workload);
    if (former === value) return;
    if (former !== undefined) addCount(this.#counts, former, -1);
    if (value === undefined) {
      this.#values.delete(workload);
    } else {
      this.#values.set(workload, value);
      addCount(this.#counts, value, 1);
    }
  }
}
