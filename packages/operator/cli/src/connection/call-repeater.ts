import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { backoffMs, OperatorError } from "@ringwall/basics";
import { type Api, BusError, type Outage } from "@ringwall/bus/client";
import type { CallOptions } from "@ringwall/client";
import { hasFlag } from "@ringwall/keys";
import type { ApiError, CallName, CallRequestInit, CallResponse } from "@ringwall/wire";

/** Longer than a cluster needs to notice a lost server, elect leaders and move the partitions. */
const DEADLINE_MS = 45_000;
/** Requests that fail for this long may do so because of the CLI's own server. */
const SERVER_PATIENCE_MS = 12_000;
const PAUSE_MS = { first: 250, most: 1000 };
/** A commit's first attempts wait less than its timeout, because the next one finds its result. */
const FIRST_COMMIT_TIMEOUT_MS = 5000;
/** If the CLI's own clock is wrong, every instance refuses the request. */
const MAX_STALE_REFUSALS = 8;

/** Why an attempt failed. Only after `unanswered` may it have taken effect. */
interface Setback {
  readonly kind: "undelivered" | "stale" | "unanswered";
  readonly message: string;
}

type Attempt<Answer> = { readonly answer: Answer } | { readonly error: unknown };

/** What a `CallRepeater` needs from its command. */
export interface RepeaterDeps {
  readonly call: Api["call"];
  readonly note: (text: string) => void;
  /** Ends the repetitions. */
  readonly signal: AbortSignal;
  /** How long a call is repeated, if not until a cluster must have recovered. */
  readonly patienceMs?: number | undefined;
}

/** Repeats the calls that are safe to repeat, while a cluster recovers from the loss of a server. */
export class CallRepeater {
  readonly #deps: RepeaterDeps;
  /** The start time of each call that is being repeated, oldest first. */
  readonly #failing = new Map<object, number>();
  #hasNoted = false;

  constructor(deps: RepeaterDeps) {
    this.#deps = deps;
  }

  get outage(): Outage | undefined {
    const [sinceMs] = this.#failing.values();
    if (sinceMs === undefined) return undefined;
    const forMs = performance.now() - sinceMs;
    return { reason: "requests keep failing", forMs, patienceMs: SERVER_PATIENCE_MS };
  }

  /** Returns the last attempt's answer, or throws its error. */
  async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options: CallOptions,
  ): Promise<CallResponse<Name>> {
    const { patienceMs = DEADLINE_MS } = this.#deps;
    const isCommit = verb === "config.commit";
    const request = isCommit ? { ...body, requestId: randomBytes(16) } : body;
    const startMs = performance.now();
    const setbacks: Setback[] = [];
    try {
      for (;;) {
        const attempt = await this.#deps
          .call(verb, request, isCommit ? commitOptions(options, setbacks) : options)
          .then(
            (answer) => ({ answer }),
            (error: unknown) => ({ error }),
          );
        const setback = setbackOf(attempt);
        if (setback === undefined || options.once === true) return resultOf(attempt, setbacks);
        setbacks.push(setback);
        const isOver = performance.now() - startMs > patienceMs || !mayRepeat(verb, setbacks);
        this.#failing.set(setbacks, startMs);
        if (isOver || !(await this.#pause(setbacks))) return resultOf(attempt, setbacks);
      }
    } finally {
      this.#failing.delete(setbacks);
    }
  }

  /** Waits before the next attempt. Returns false if the command was interrupted. */
  async #pause(setbacks: readonly Setback[]): Promise<boolean> {
    const { note, signal } = this.#deps;
    if (!this.#hasNoted && !signal.aborted) note(`${setbacks.at(-1)?.message}; retrying`);
    this.#hasNoted = true;
    const pauseMs = backoffMs(setbacks.length - 1, PAUSE_MS.first, PAUSE_MS.most);
    return delay(pauseMs, true, { signal }).catch(() => false);
  }
}

function count(setbacks: readonly Setback[], kind: Setback["kind"]): number {
  return setbacks.filter((each) => each.kind === kind).length;
}

function commitOptions(options: CallOptions, setbacks: readonly Setback[]): CallOptions {
  const { timeoutMs: most = FIRST_COMMIT_TIMEOUT_MS } = options;
  const timeoutMs = backoffMs(count(setbacks, "unanswered"), FIRST_COMMIT_TIMEOUT_MS, most);
  return { ...options, timeoutMs };
}

function mayRepeat(verb: CallName, setbacks: readonly Setback[]): boolean {
  switch (setbacks.at(-1)?.kind) {
    case "stale":
      return count(setbacks, "stale") < MAX_STALE_REFUSALS;
    case "undelivered":
      return !hasFlag(verb, "optional");
    default:
      return !hasFlag(verb, "not-idempotent");
  }
}

/** The fields in which a response reports an error or a commit's conflict. */
interface AnyResponse {
  readonly error?: ApiError;
  readonly result?:
    | { readonly case: "error"; readonly value: ApiError }
    | { readonly case: "conflict"; readonly value: { readonly isOtherRequest: boolean } }
    | { readonly case?: undefined };
}

/** Returns undefined for a success, and for a failure that another attempt would not change. */
function setbackOf(attempt: Attempt<object>): Setback | undefined {
  if ("error" in attempt) {
    const { error } = attempt;
    if (!(error instanceof BusError) || error.code === "denied") return undefined;
    const kind = error.code === "no-responders" ? "undelivered" : "unanswered";
    return { kind, message: error.message };
  }
  const { error, result }: AnyResponse = attempt.answer;
  const {
    code,
    message = "",
    isStoreFull,
  } = error ?? (result?.case === "error" ? result.value : undefined) ?? {};
  if (code === "stale-request") return { kind: "stale", message };
  const isTransient = code === "unavailable" && !isStoreFull;
  return isTransient ? { kind: "unanswered", message } : undefined;
}

function resultOf<Answer extends object>(
  attempt: Attempt<Answer>,
  setbacks: readonly Setback[],
): Answer {
  const isInDoubt = count(setbacks, "unanswered") > 0;
  if ("error" in attempt) {
    // "No responders" would hide that an earlier attempt may have taken effect.
    const lost = setbacks.findLast(({ kind }) => kind === "unanswered");
    const hidesDoubt = lost !== undefined && setbacks.at(-1)?.kind === "undelivered";
    throw hidesDoubt ? new BusError("timeout", lost.message) : attempt.error;
  }
  const { result }: AnyResponse = attempt.answer;
  if (isInDoubt && result?.case === "conflict" && !result.value.isOtherRequest) {
    const message = "the commit was not answered, and a new commit may be this one";
    const hint = "check `ringwall history` before you repeat the command";
    throw new OperatorError("transport", message, { hint });
  }
  return attempt.answer;
}
