import {
  attempt,
  EffectFailed,
  pause,
  type StreamState,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import type { HeadTree } from "@ringwall/config-tree";
import { sameInputs } from "@ringwall/streams";
import type { KeeperLogs } from "../context.ts";
import { commitProblem, evaluateHold, type HeldVerdict } from "./hold-verdict.ts";
import { RegistryPositionVerifier } from "./registry-position-verifier.ts";
import { type StateReference, stateReferences } from "./state-reference.ts";

const SIGNAL = "held";
const ANSWERED = "held.answered";

/** Delay before querying the streams again after a failure. */
const RETRY_MS = 1_000;

/** Delay between a new record and re-evaluation, so that evaluation does not slow a rollout. */
const DEBOUNCE_MS = 100;

/** How long a query waits before it fails, if an attempt to consult the leaders has failed meanwhile. */
const ANSWER_MS = 5_000;

/** The initial verdict while the head commit is still loading. */
const HEAD_PENDING: HeldVerdict = {
  kind: "held",
  reason: "the latest commit is being read",
  byCommit: true,
};

/**
 * A query from another service. The states it has read are checked like those that the logs
 * reference.
 */
interface HoldQuery {
  readonly named: readonly StateReference[];
  /** Undefined until the stream leaders have been consulted for this query. */
  answer: { readonly reason: string | undefined } | undefined;
}

/** Tracks whether the control plane is held. Reports held until the first evaluation. */
export class HoldMonitor {
  readonly #context: KeeperLogs;
  readonly #head: HeadTree;
  readonly #isCaughtUp: () => boolean;
  #verdict: HeldVerdict = {
    kind: "held",
    reason: "the version-keeper is still reading its streams",
    byCommit: false,
  };
  #registry: StreamState | undefined;
  /** The states that were referenced before the stream leaders were last queried. */
  #checkedStates: readonly StateReference[] = [];
  #dirty = true;
  /** True while a deferred re-evaluation is scheduled. */
  #isTouchDue = false;
  readonly #queries = new Set<HoldQuery>();
  #failedRounds = 0;
  readonly #positions: RegistryPositionVerifier;
  #known = false;
  #hasSeenCommit = false;
  #loggedReason: string | undefined;

  /** `isCaughtUp` returns true once all readers have delivered the records present at startup. */
  constructor(context: KeeperLogs, head: HeadTree, isCaughtUp: () => boolean) {
    this.#context = context;
    this.#head = head;
    this.#isCaughtUp = isCaughtUp;
    this.#positions = new RegistryPositionVerifier(context, () => this.pollNow());
  }

  /** True after the first evaluation. */
  get isKnown(): boolean {
    return this.#known;
  }

  /** Why the control plane is held; undefined if it is not. */
  get reason(): string | undefined {
    return this.#verdict.kind === "held" ? this.#verdict.reason : undefined;
  }

  /** True if versions and checkpoints may be written and content collected: not held, and not empty. */
  get isClear(): boolean {
    return this.#verdict.kind === "clear";
  }

  /** Why commits are blocked, or undefined if they are allowed. */
  get reasonAgainstCommits(): string | undefined {
    const verdict = this.#verdict;
    return verdict.kind === "held" && !verdict.byCommit ? verdict.reason : undefined;
  }

  /**
   * Like `reasonAgainstCommits`, but also in the time between a loss in CONFIG and its verdict. A commit
   * stored then would be acknowledged, and lost again by the restore. Throws EffectFailed on timeout.
   */
  *checkBeforeCommit(): Task<string | undefined> {
    const known = this.reasonAgainstCommits;
    if (known !== undefined) return known;
    const { log } = this.#context.config;
    const mayBeLost = this.referencedStates().some(
      (each) => commitProblem(log, each) !== undefined,
    );
    return mayBeLost ? yield* this.answer([]) : undefined;
  }

  /** REGISTRY's creation time and sequences as of the last query. */
  get registry(): StreamState | undefined {
    return this.#registry;
  }

  /** Returns every CONFIG and REGISTRY state that the logs and checkpoints reference. */
  referencedStates(): StateReference[] {
    return stateReferences(this.#context);
  }

  /** Starts following and polling the streams. */
  start(): void {
    this.#positions.start();
    this.#context.tasks.start(this.#poll());
  }

  /**
   * Queries the stream leaders again, then checks the states that the logs reference plus the
   * caller's `named` states. Returns a description of what is lost, or undefined if nothing is.
   * Throws EffectFailed if the leaders cannot be consulted. A slow round is awaited however long it
   * takes, because a repeated query would need a whole round again.
   */
  *answer(named: readonly StateReference[]): Task<string | undefined> {
    const question: HoldQuery = { named, answer: undefined };
    // A query that arrives while the leaders are being consulted waits for the next round.
    this.#queries.add(question);
    const failedRounds = this.#failedRounds;
    this.pollNow();
    try {
      while (question.answer === undefined) {
        const isLate = !(yield* waitForSignal(ANSWERED, ANSWER_MS));
        if (isLate && this.#failedRounds > failedRounds) {
          throw new EffectFailed("stream-info", "timeout", "the stream check timed out");
        }
      }
      return question.answer.reason;
    } finally {
      this.#queries.delete(question);
    }
  }

  /** Marks the verdict as stale, so that the next `evaluate` recomputes it. */
  invalidate(): void {
    this.#dirty = true;
  }

  /** Marks the verdict as stale after `DEBOUNCE_MS`, coalescing the constant flow of new records. */
  invalidateSoon(): void {
    if (!this.#isTouchDue) this.#context.tasks.start(this.#invalidateAfterDelay());
  }

  *#invalidateAfterDelay(): Task<void> {
    this.#isTouchDue = true;
    yield* pause(DEBOUNCE_MS);
    this.#isTouchDue = false;
    this.invalidate();
  }

  /** Rechecks the streams after a NATS reconnect, because the store may have been replaced. */
  reconnected(): void {
    this.#positions.invalidate();
    this.pollNow();
  }

  /** Triggers an immediate query of the stream leaders. */
  pollNow(): void {
    this.#context.tasks.signal(SIGNAL);
  }

  /** Recomputes the verdict if it is stale. */
  evaluate(): void {
    if (!this.#dirty || this.#registry === undefined || !this.#isCaughtUp()) return;
    this.#dirty = false;
    const verdict = this.#computeVerdict(this.#registry, this.referencedStates());
    if (verdict.kind === "pending") {
      if (!this.#known) this.#setVerdict(HEAD_PENDING);
    } else if (this.#isConfirmed(verdict)) {
      this.#setVerdict(verdict);
    } else {
      this.pollNow();
    }
  }

  #computeVerdict(registry: StreamState, named: readonly StateReference[]): HeldVerdict {
    const { config, environment } = this.#context;
    this.#hasSeenCommit ||= config.log.head !== undefined;
    return evaluateHold({
      config: config.log,
      hasSeenCommit: this.#hasSeenCommit,
      configProblem: config.problem,
      environment,
      head: this.#head.state,
      registry,
      replaced: this.#positions.replaced,
      named,
    });
  }

  #setVerdict(verdict: HeldVerdict): void {
    const formerReason = this.reason;
    this.#verdict = verdict;
    this.#known = true;
    const { reason } = this;
    const { outbox } = this.#context;
    if (reason !== formerReason) outbox.gauge("ringwall_held", reason === undefined ? 0 : 1);
    // Reading the head is part of every start. A failed read has a verdict of its own.
    if (verdict === HEAD_PENDING || reason === this.#loggedReason) return;
    this.#loggedReason = reason;
    if (reason === undefined) {
      outbox.log("info", "the control plane is not held");
    } else {
      outbox.log("warn", "the control plane is held", { reason });
    }
  }

  /**
   * Returns false if the missing state was first referenced after the leaders were queried, because
   * it may exist by now. The match must be exact: a higher revision that was checked proves
   * nothing, since it may belong to another generation's REGISTRY.
   */
  #isConfirmed(verdict: HeldVerdict): boolean {
    return !isMissing(verdict) || this.#checkedStates.some((each) => isSame(each, verdict.named));
  }

  *#poll(): Task<void> {
    const { options, outbox, tasks } = this.#context;
    for (;;) {
      const questions = [...this.#queries];
      const said = this.#positions.isRead && (yield* attempt(this.#queryLeaders(questions)));
      if (said instanceof EffectFailed) {
        outbox.log("debug", "could not query the streams", { reason: said.message });
      }
      if (said !== true) {
        this.#failedRounds += 1;
        yield* this.#positions.isRead
          ? pause(RETRY_MS)
          : waitForSignal(SIGNAL, options.heldCheckMs);
        continue;
      }
      for (const question of questions) this.#answer(question);
      tasks.signal(ANSWERED);
      if (this.#queries.size === 0) yield* waitForSignal(SIGNAL, options.heldCheckMs);
    }
  }

  /**
   * Catches up with the CONFIG and REGISTRY leaders. Returns true if there is enough information to
   * answer `questions`. Throws EffectFailed.
   */
  *#queryLeaders(questions: readonly HoldQuery[]): Task<boolean> {
    const { config, versions } = this.#context;
    const own = this.referencedStates();
    const named = [...own, ...questions.flatMap((question) => question.named)];
    const { epoch } = versions;
    if (questions.length > 0) this.#positions.invalidate();
    if (config.problem === undefined) yield* config.catchUp();
    const registry = yield* this.#positions.verify(named, config.log.generation);
    if (registry === undefined) return false;
    this.#registry = registry;
    this.#checkedStates = named;
    this.invalidate();
    if (!isMissing(this.#computeVerdict(registry, own))) versions.confirm(epoch);
    return this.#isCaughtUp() || questions.length === 0;
  }

  #answer(question: HoldQuery): void {
    if (this.#registry === undefined) return;
    const verdict = this.#computeVerdict(this.#registry, [
      ...this.referencedStates(),
      ...question.named,
    ]);
    if (this.#isConfirmed(verdict)) {
      // Report only lost state. Each caller checks for itself whether the head can be read and
      // admitted.
      const isLost = verdict.kind === "held" && !verdict.byCommit;
      question.answer = { reason: isLost ? verdict.reason : undefined };
      this.#queries.delete(question);
    }
  }
}

/** True if the verdict is held because a record references missing state. */
function isMissing(
  verdict: HeldVerdict,
): verdict is HeldVerdict & { readonly named: StateReference } {
  return verdict.kind === "held" && verdict.named !== undefined;
}

function isSame(one: StateReference, other: StateReference): boolean {
  return (
    one.registryCreatedUnixNs === other.registryCreatedUnixNs &&
    sameInputs(one.inputs, other.inputs)
  );
}
