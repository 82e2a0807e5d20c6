import { EffectFailed, pause, type Task, waitForSignal } from "@ringwall/actor";
import { DONE, failure, type Result } from "@ringwall/basics";
import { ApiFailure } from "@ringwall/bus";
import { CONFIG_SIGNAL, storedAtMs, type UnconfirmedCommit } from "@ringwall/streams";
import type { CommitResponse } from "@ringwall/wire";
import type { KeeperLogs } from "../../context.ts";

/** Delay before retrying a failed rollback. */
const RETRY_MS = 2_000;

/** A keeper that reaches a deadline this late first handles its waiting requests for as long. */
const LATE_MS = 500;

type RollBack = (waiting: UnconfirmedCommit) => Task<CommitResponse>;

/**
 * Rolls back commits that were not confirmed in time. Every instance tries, so the rollback does
 * not depend on any particular one. The CONFIG fence lets one succeed, and the others then see that
 * it is done.
 */
export class RollbackTimer {
  readonly #context: KeeperLogs;
  readonly #rollBack: RollBack;
  readonly #timed: () => UnconfirmedCommit | undefined;
  /** The commit's deadline on the monotonic clock, which wall clock jumps do not affect. */
  #due: { readonly id: string; readonly monotonicMs: number } | undefined;
  #problem = "";

  /**
   * `takeBack` rolls a commit back unless it has already been confirmed or rolled back. `timed`
   * returns the commit whose deadline applies.
   */
  constructor(context: KeeperLogs, takeBack: RollBack, timed: () => UnconfirmedCommit | undefined) {
    this.#timed = timed;
    this.#context = context;
    this.#rollBack = takeBack;
  }

  /** Why the rollback of an overdue commit failed. Empty if there is no such failure. */
  get problem(): string {
    return this.#problem;
  }

  start(): void {
    this.#context.tasks.start(this.#run());
  }

  *#run(): Task<void> {
    const { outbox } = this.#context;
    for (;;) {
      const waiting = this.#timed();
      const restMs = waiting === undefined ? undefined : this.#remainingMs(waiting);
      if (waiting === undefined || restMs === undefined || restMs > 0) {
        this.#problem = "";
        yield* waitForSignal(CONFIG_SIGNAL, restMs);
        // After a stall, timers run before the socket is read, where a confirmation may be waiting.
        if (waiting !== undefined && this.#remainingMs(waiting) < -LATE_MS) yield* pause(LATE_MS);
        continue;
      }
      const result = yield* this.#tryRollback(waiting);
      if (!result.ok && result.reason !== this.#problem) {
        const { sequence } = waiting.commit;
        outbox.log("error", `a commit could not be rolled back: ${result.reason}`, { sequence });
      }
      this.#problem = result.ok ? "" : result.reason;
      if (!result.ok) yield* pause(RETRY_MS);
    }
  }

  /** Returns the time until the commit's deadline. */
  #remainingMs({ commit, stored, withinMs }: UnconfirmedCommit): number {
    const moment = this.#context.moment();
    const { monotonicMs } = moment;
    if (this.#due?.id !== commit.id) {
      const dueMs = Math.max(storedAtMs(stored, moment) + withinMs, monotonicMs);
      this.#due = { id: commit.id, monotonicMs: dueMs };
    }
    return this.#due.monotonicMs - monotonicMs;
  }

  *#tryRollback(waiting: UnconfirmedCommit): Task<Result> {
    try {
      const { result } = yield* this.#rollBack(waiting);
      if (result.case !== "rejected") return DONE;
      const [first] = result.value.findings;
      return failure(
        `the previous tree no longer passes validation: ${first?.file ?? ""} ${first?.message ?? ""}`,
      );
    } catch (error) {
      if (error instanceof ApiFailure || error instanceof EffectFailed)
        return failure(error.message);
      throw error;
    }
  }
}
