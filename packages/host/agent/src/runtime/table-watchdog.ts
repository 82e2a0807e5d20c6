import type { Clock } from "@ringwall/actor";

/** How long a table may stay unchecked after a change, and how often a check is requested meanwhile. */
const CHANGED_LIMIT_MS = 5000;

/** How long a routine check may take. That of a large table needs seconds on a busy host. */
const ROUTINE_LIMIT_MS = 20_000;

const OVERDUE = {
  changed: "another program may have changed the rules, and their check has not finished",
  routine: `their check has not finished in ${ROUTINE_LIMIT_MS / 1000} s`,
} as const;

export interface TableWatchdogDeps {
  readonly clock: Pick<Clock, "after">;
  /** Takes the reason why the rules are in doubt, or undefined once they are not. */
  readonly report: (cause: string | undefined) => void;
  readonly requestCheck: () => void;
}

/**
 * Reports when the agent cannot vouch for a table. A check that hangs, as on a frozen nft, has no
 * result for minutes, so only a timer can tell.
 *
 * Doubt begins when a check fails or is overdue. It ends only with a successful check that began
 * after the last change of the table.
 */
export class TableWatchdog {
  readonly #deps: TableWatchdogDeps;
  #changes = 0;
  #cause: string | undefined;
  #timer: { readonly kind: keyof typeof OVERDUE; readonly cancel: () => void } | undefined;
  #isStopped = false;

  constructor(deps: TableWatchdogDeps) {
    this.#deps = deps;
  }

  /** Why the rules are in doubt. Undefined if they are not. */
  get cause(): string | undefined {
    return this.#cause;
  }

  /** Handles a change by another program, or events that the table's monitor may have missed. */
  onChange(): void {
    this.#changes += 1;
    if (this.#timer?.kind !== "changed") this.#startTimer("changed");
  }

  /** Notes that a check is due. It may have to wait for other work on the backend, which can hang too. */
  onCheckDue(): void {
    if (this.#timer === undefined) this.#startTimer("routine");
  }

  /** Notes the start of a check. Returns the function to call if that check succeeds. */
  onCheck(): () => void {
    const changes = this.#changes;
    this.onCheckDue();
    return () => {
      if (changes !== this.#changes) return;
      this.#stopTimer();
      this.#setCause(undefined);
    };
  }

  /** Handles rules that could not be read or loaded. */
  onFailure(error: string): void {
    this.#startTimer("changed");
    this.#setCause(error);
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTimer();
  }

  #startTimer(kind: keyof typeof OVERDUE): void {
    this.#stopTimer();
    if (this.#isStopped) return;
    const limitMs = kind === "changed" ? CHANGED_LIMIT_MS : ROUTINE_LIMIT_MS;
    const cancel = this.#deps.clock.after(limitMs, () => {
      this.#startTimer("changed");
      this.#setCause(this.#cause ?? OVERDUE[kind]);
      this.#deps.requestCheck();
    });
    this.#timer = { kind, cancel };
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #setCause(cause: string | undefined): void {
    if (cause === this.#cause) return;
    this.#cause = cause;
    this.#deps.report(cause);
  }
}
