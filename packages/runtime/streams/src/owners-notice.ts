import { attempt, type Context } from "@ringwall/actor";
import { append } from "./append.ts";
import { HEADER } from "./headers.ts";

const REFRESH_MS = 5000;
/** Removes the notice of an instance that has crashed or lost its job. */
const TTL = "20s";

/** Tells of a lasting state in OWNERS, which every service may read. */
export class OwnersNotice {
  readonly #tasks: Context;
  readonly #subject: string;
  #wasActive = false;
  #writtenMs = 0;

  constructor(tasks: Context, subject: string) {
    this.#tasks = tasks;
    this.#subject = subject;
  }

  /** Writes the notice when the problem starts or ends, and refreshes it in between. Call it periodically. */
  update(isActive: boolean, encode: () => Uint8Array): void {
    const { monotonicMs } = this.#tasks.moment();
    const isRefreshDue = isActive && monotonicMs - this.#writtenMs >= REFRESH_MS;
    if (isActive === this.#wasActive && !isRefreshDue) return;
    this.#wasActive = isActive;
    this.#writtenMs = monotonicMs;
    this.write(encode());
  }

  /** Writes the notice now. */
  write(payload: Uint8Array): void {
    const key = { stream: "OWNERS", subject: this.#subject, headers: { [HEADER.ttl]: TTL } };
    // The next refresh or the TTL makes up for a failed write.
    this.#tasks.start(attempt(append({ ...key, payload })));
  }
}
