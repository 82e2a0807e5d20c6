import type { Slots } from "@ringwall/bus";
import type { RegistrarContext } from "./context.ts";

/**
 * Says whether the registrar serves: once the registry is read and each partition has somebody who
 * answers, here or elsewhere.
 */
export class Readiness {
  readonly #context: RegistrarContext;
  readonly #slots: Slots;
  readonly #answers: (slot: string) => boolean;
  #state: "reading" | "taking over" | "ready" = "reading";

  /** `answers` tells whether this instance listens for a slot. */
  constructor(context: RegistrarContext, slots: Slots, answers: (slot: string) => boolean) {
    this.#context = context;
    this.#slots = slots;
    this.#answers = answers;
  }

  /** The registry is being read. */
  reading(reason: string): void {
    this.#state = "reading";
    this.#context.outbox.readiness(reason);
  }

  /** The registry is read. */
  read(): void {
    this.#state = "taking over";
    this.#context.outbox.readiness("partitions are being taken over");
  }

  /** Call after each step. */
  look(): void {
    const { outbox, moment } = this.#context;
    const isShared = this.#state === "taking over" && this.#slots.isShared(moment());
    if (isShared && [...this.#slots.owned].every(this.#answers)) {
      this.#state = "ready";
      outbox.readiness("");
    }
  }
}
