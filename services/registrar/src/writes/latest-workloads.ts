import type { Registry } from "../registry/registry.ts";
import type { Current } from "./operation.ts";

/** A writer's read-your-writes view of its partition: the registry, overlaid with newer writes. */
export class LatestWorkloads {
  readonly #registry: Registry;
  /** Writes that the in-memory registry has not applied yet, in sequence order. */
  readonly #ahead = new Map<string, Current>();

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /** Returns the latest known state of a workload. */
  get(id: string): Current {
    return this.#ahead.get(id) ?? this.#registry.get(id) ?? { record: undefined, sequence: 0 };
  }

  /** Records a stored write. Calls must be in sequence order. */
  recordWrite(id: string, current: Current): void {
    if (current.sequence > this.#registry.revision) {
      this.#ahead.delete(id);
      this.#ahead.set(id, current);
    }
  }

  /** Drops the writes that the registry has applied. Call when the registry advances. */
  pruneApplied(): void {
    for (const [id, { sequence }] of this.#ahead) {
      if (sequence > this.#registry.revision) return;
      this.#ahead.delete(id);
    }
  }

  /** Drops the overlay. */
  clear(): void {
    this.#ahead.clear();
  }
}
