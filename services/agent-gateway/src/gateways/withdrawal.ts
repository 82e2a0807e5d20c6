import type { GatewayContext } from "../context.ts";
import type { Sessions } from "../session/sessions.ts";

const CHECK_INTERVAL_MS = 500;

/**
 * Takes the gateway out of service while it cannot read new records. Its pulses would otherwise tell
 * the agents that their policies are current, and keep them from a gateway that has newer ones.
 */
export class Withdrawal {
  readonly #context: GatewayContext;
  readonly #sessions: Sessions;
  readonly #problem: (() => string) | undefined;
  #isActive = false;

  /** `problem` returns why the streams cannot be read, or "". */
  constructor(context: GatewayContext, sessions: Sessions, problem: (() => string) | undefined) {
    this.#context = context;
    this.#sessions = sessions;
    this.#problem = problem;
  }

  /** True while the gateway must accept no session and send no beacon. */
  get isActive(): boolean {
    return this.#isActive;
  }

  start(): void {
    const problem = this.#problem;
    if (problem !== undefined)
      this.#context.tasks.every(CHECK_INTERVAL_MS, () => this.#update(problem()));
  }

  #update(reason: string): void {
    const { outbox } = this.#context;
    const { table, downs } = this.#sessions;
    const wasWithdrawn = this.#isActive;
    this.#isActive = reason !== "";
    if (!this.#isActive) {
      if (wasWithdrawn) outbox.log("info", "the streams are readable again; accepting sessions");
      return;
    }
    if (!wasWithdrawn)
      outbox.log("warn", "cannot read the streams; ending all sessions", { reason });
    // A Hello that was waiting for an identity probe can still open a session.
    for (const session of table.sessions) {
      const { agent } = session;
      const why = "this gateway cannot read the streams";
      downs.requestReconnect(agent, agent.session, why, { gatewayGone: true });
      table.markOffline(session);
    }
  }
}
