import { attempt, EffectFailed, type Task } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import type { GatewayContext } from "../context.ts";

const POLL_INTERVAL_MS = 2000;

/**
 * Polls the version-keepers for whether the control plane is held. Keeps the last answer while none
 * of them responds.
 */
export class HoldStatusPoller {
  readonly #context: GatewayContext;
  readonly #changed: () => void;
  #reason = "";
  #hasAnswer = false;

  /** `changed` is called when a hold starts, ends or changes its reason. */
  constructor(context: GatewayContext, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
  }

  /** Why the control plane is held; empty if it is not. */
  get reason(): string {
    return this.#reason;
  }

  /** False until a version-keeper has answered, so that an empty `reason` says nothing. */
  get hasAnswer(): boolean {
    return this.#hasAnswer;
  }

  /** Starts polling. A poll does not wait for the previous one to be answered. */
  start(): void {
    const { tasks } = this.#context;
    tasks.start(this.#poll());
    tasks.every(POLL_INTERVAL_MS, () => tasks.start(this.#poll()));
  }

  *#poll(): Task<void> {
    const answer = yield* attempt(callService(this.#context.names, "plane.held", {}));
    if (answer instanceof EffectFailed) return;
    this.#hasAnswer = true;
    if (answer.reason !== this.#reason) {
      this.#reason = answer.reason;
      this.#changed();
    }
  }
}
