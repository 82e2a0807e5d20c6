import type { BodyChanges, Engine, Head } from "@ringwall/engine";
import type { Inputs } from "@ringwall/wire";

/** Maximum number of peers that are urgent. More would leave few hosts to overtake. */
const URGENT_PEERS = 256;

/** Every workload's head after the last flush, and the inputs of that flush. */
export class Heads {
  readonly #heads = new Map<string, Head>();
  readonly all: ReadonlyMap<string, Head> = this.#heads;
  #inputs: Inputs | undefined;
  #quarantined: ReadonlySet<string> = new Set();
  #urgent: readonly string[] = [];

  /** Inputs of the last flush; undefined before the first. */
  get inputs(): Inputs | undefined {
    return this.#inputs;
  }

  /** The workloads of the latest quarantines, and then their peers. New quarantines make it another array. */
  get urgent(): readonly string[] {
    return this.#urgent;
  }

  isQuarantined(id: string): boolean {
    return this.#quarantined.has(id);
  }

  /** Call right after a flush. */
  noteQuarantines(engine: Engine): void {
    const added = [...engine.quarantined.difference(this.#quarantined)];
    this.#quarantined = engine.quarantined;
    if (added.length > 0) this.#urgent = engine.withPeers(added, added.length + URGENT_PEERS);
    else if (this.#quarantined.size === 0 && this.#urgent.length > 0) this.#urgent = [];
  }

  /** Applies the result of a flush. Returns the changed workloads. */
  apply({ steps, removed }: BodyChanges, inputs: Inputs): string[] {
    this.#inputs = inputs;
    for (const { to, workloads } of steps) for (const id of workloads) this.#heads.set(id, to);
    for (const id of removed) this.#heads.delete(id);
    return [...steps.flatMap(({ workloads }) => workloads), ...removed];
  }
}
