import type { Slots } from "@ringwall/bus";
import type { RegistrarContext } from "./context.ts";

/**
 * Reports readiness. The registrar is ready once it has read the registry and every partition is
 * served, by this instance or another.
 */
export class Readiness {
  readonly #context: RegistrarContext;
  readonly #slots: Slots;
  readonly #isServing: (slot: string) => boolean;
  #state: "reading" | "taking over" | "ready" = "reading";

  /** `answers` returns whether this instance is listening for a slot's requests. */
  constructor(context: RegistrarContext, slots: Slots, answers: (slot: string) => boolean) {
    this.#context = context;
    this.#slots = slots;
    this.#isServing = answers;
  }

  /** Reports not ready because the registry is being read. */
  markReading(reason: string): void {
    this.#state = "reading";
    this.#context.outbox.setReadiness(reason);
  }

  /** Call once the registry has been read. Readiness then waits for the partition takeovers. */
  markCaughtUp(): void {
    this.#state = "taking over";
    this.#context.outbox.setReadiness("the registrar is still loading its share of the workloads");
  }

  /** Reports ready if all partitions are served. Call after each step. */
  update(): void {
    const { outbox, moment } = this.#context;
    const isShared = this.#state === "taking over" && this.#slots.areAllOwned(moment());
    if (isShared && [...this.#slots.owned].every(this.#isServing)) {
      this.#state = "ready";
      outbox.setReadiness("");
    }
  }
}
