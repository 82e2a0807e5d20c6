import type { BodyChanges, Head } from "@ringwall/engine";
import type { Inputs } from "@ringwall/wire";

/** Every workload's head after the last flush, and the inputs of that flush. */
export class Heads {
  readonly #heads = new Map<string, Head>();
  readonly all: ReadonlyMap<string, Head> = this.#heads;
  #inputs: Inputs | undefined;

  /** Inputs of the last flush; undefined before the first. */
  get inputs(): Inputs | undefined {
    return this.#inputs;
  }

  /** Applies the result of a flush. Returns the changed workloads. */
  apply({ steps, removed }: BodyChanges, inputs: Inputs): string[] {
    this.#inputs = inputs;
    for (const { to, workloads } of steps) for (const id of workloads) this.#heads.set(id, to);
    for (const id of removed) this.#heads.delete(id);
    return [...steps.flatMap(({ workloads }) => workloads), ...removed];
  }
}
