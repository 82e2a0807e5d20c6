import {
  attempt,
  EffectFailed,
  pause,
  type StreamState,
  signalled,
  type Task,
} from "@ringwall/actor";
import type { HeadTree } from "@ringwall/config-tree";
import { sameInputs, UnchangedLog } from "@ringwall/streams";
import type { KeeperLogs } from "../context.ts";
import { type HeldVerdict, judgeHeld } from "./judge.ts";
import { type NamedState, namedStates } from "./named-state.ts";
import { RegistryPlaces } from "./registry-places.ts";

const SIGNAL = "held";
const ANSWERED = "held.answered";

/** Delay before querying the streams again after a failure. */
const RETRY_MS = 1_000;

/** Delay between a new record and re-evaluation, so that evaluation does not slow a rollout. */
const LAZY_MS = 100;

/** How long a query waits for the stream leaders before it fails. */
const ANSWER_MS = 5_000;

/** The initial verdict while the head commit is still loading. */
const HEAD_PENDING: HeldVerdict = {
  kind: "held",
  reason: "the head commit is being read",
  byCommit: true,
};

/**
 * A query from another service. The states it has read are checked like those that the logs
 * reference.
 */
interface Question {
  readonly named: readonly NamedState[];
  /** Undefined until the stream leaders have been consulted for this query. */
  answer: { readonly reason: string | undefined } | undefined;
}

/** Tracks whether the control plane is held. Reports held until the first evaluation. */
export class HeldWatch {
  readonly #context: KeeperLogs;
  readonly #head: HeadTree;
  readonly #isCaughtUp: () => boolean;
  #verdict: HeldVerdict = { kind: "held", reason: "the logs are being read", byCommit: false };
  #registry: StreamState | undefined;
  /** The states that were referenced before the stream leaders were last queried. */
  #lookedFor: readonly NamedState[] = [];
  #dirty = true;
  /** True while a deferred re-evaluation is scheduled. */
  #isTouchDue = false;
  readonly #questions = new Set<Question>();
  readonly #places: RegistryPlaces;
  /** References the commits that changed no policy and therefore have no VERSIONS record. */
  readonly #unchanged = new UnchangedLog();
  #isUnchangedRead = false;
  #known = false;
  #hasSeenCommit = false;
  #shown: string | undefined;

  /** `isCaughtUp` returns true once all readers have delivered the records present at startup. */
  constructor(context: KeeperLogs, head: HeadTree, isCaughtUp: () => boolean) {
    this.#context = context;
    this.#head = head;
    this.#isCaughtUp = isCaughtUp;
    this.#places = new RegistryPlaces(context, () => this.askNow());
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

  /** REGISTRY's creation time and sequences as of the last query. */
  get registry(): StreamState | undefined {
    return this.#registry;
  }

  /** Returns every CONFIG and REGISTRY state that the logs and checkpoints reference. */
  named(): NamedState[] {
    const unchanged = this.#unchanged.named.map((inputs) => ({ where: "RENDERED", inputs }));
    return [...namedStates(this.#context), ...unchanged];
  }

  /** Starts following and polling the streams. */
  start(): void {
    this.#places.start();
    this.#followUnchanged();
    this.#context.tasks.start(this.#ask());
  }

  #followUnchanged(): void {
    const { names, tasks } = this.#context;
    tasks.keepFollowing(
      { stream: "RENDERED", filters: [names.renderedUnchanged], from: "last-per-subject" },
      {
        record: (record) => {
          this.#unchanged.take(record);
          this.touchLazily();
        },
        caughtUp: () => {
          this.#isUnchangedRead = true;
          this.touch();
        },
        lost: () => {
          this.#unchanged.clear();
          this.touch();
        },
      },
    );
  }

  /**
   * Queries the stream leaders again, then checks the states that the logs reference plus the
   * caller's `named` states. Returns a description of what is lost, or undefined if nothing is.
   * Throws EffectFailed on timeout.
   */
  *answer(named: readonly NamedState[]): Task<string | undefined> {
    const question: Question = { named, answer: undefined };
    // A query that arrives while the leaders are being consulted waits for the next round.
    this.#questions.add(question);
    this.askNow();
    try {
      while (question.answer === undefined) {
        if (!(yield* signalled(ANSWERED, ANSWER_MS))) {
          throw new EffectFailed("stream-info", "timeout", "the stream check timed out");
        }
      }
      return question.answer.reason;
    } finally {
      this.#questions.delete(question);
    }
  }

  /** Marks the verdict as stale, so that the next `evaluate` recomputes it. */
  touch(): void {
    this.#dirty = true;
  }

  /** Marks the verdict as stale after `LAZY_MS`, coalescing the constant flow of new records. */
  touchLazily(): void {
    if (!this.#isTouchDue) this.#context.tasks.start(this.#touchLater());
  }

  *#touchLater(): Task<void> {
    this.#isTouchDue = true;
    yield* pause(LAZY_MS);
    this.#isTouchDue = false;
    this.touch();
  }

  /** Rechecks the streams after a NATS reconnect, because the store may have been replaced. */
  reconnected(): void {
    this.#places.doubt();
    this.askNow();
  }

  /** Triggers an immediate query of the stream leaders. */
  askNow(): void {
    this.#context.tasks.signal(SIGNAL);
  }

  /** Recomputes the verdict if it is stale. */
  evaluate(): void {
    const isRead = this.#isUnchangedRead && this.#isCaughtUp();
    if (!this.#dirty || this.#registry === undefined || !isRead) return;
    this.#dirty = false;
    const verdict = this.#judge(this.#registry, this.named());
    if (verdict.kind === "pending") {
      if (!this.#known) this.#conclude(HEAD_PENDING);
    } else if (this.#isConfirmed(verdict)) {
      this.#conclude(verdict);
    } else {
      this.askNow();
    }
  }

  #judge(registry: StreamState, named: readonly NamedState[]): HeldVerdict {
    const { config, environment } = this.#context;
    this.#hasSeenCommit ||= config.log.head !== undefined;
    return judgeHeld({
      config: config.log,
      hasSeenCommit: this.#hasSeenCommit,
      configProblem: config.problem,
      environment,
      head: this.#head.state,
      registry,
      replaced: this.#places.replaced,
      named,
    });
  }

  #conclude(verdict: HeldVerdict): void {
    const isFirst = !this.#known;
    this.#verdict = verdict;
    this.#known = true;
    const { reason } = this;
    const { outbox } = this.#context;
    const hasChanged = reason !== this.#shown;
    if (isFirst || hasChanged) outbox.gauge("ringwall_held", reason === undefined ? 0 : 1);
    if (!hasChanged) return;
    this.#shown = reason;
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
    return !isMissing(verdict) || this.#lookedFor.some((each) => isSame(each, verdict.named));
  }

  *#ask(): Task<void> {
    const { options, outbox } = this.#context;
    for (;;) {
      const questions = [...this.#questions];
      const said = this.#places.isRead && (yield* attempt(this.#askLeaders(questions)));
      if (said instanceof EffectFailed) {
        outbox.log("debug", "could not query the streams", { reason: said.message });
      }
      if (said !== true) {
        yield* this.#places.isRead ? pause(RETRY_MS) : signalled(SIGNAL, options.heldCheckMs);
        continue;
      }
      for (const question of questions) this.#answer(question);
      if (this.#questions.size === 0) yield* signalled(SIGNAL, options.heldCheckMs);
    }
  }

  /**
   * Catches up with the CONFIG and REGISTRY leaders. Returns true if there is enough information to
   * answer `questions`. Throws EffectFailed.
   */
  *#askLeaders(questions: readonly Question[]): Task<boolean> {
    const { config, versions } = this.#context;
    const own = this.named();
    const named = [...own, ...questions.flatMap((question) => question.named)];
    const epochs = versions.partitions.map(({ epoch }) => epoch);
    if (questions.length > 0) this.#places.doubt();
    if (config.problem === undefined) yield* config.catchUp();
    const registry = yield* this.#places.look(named, config.log.generation);
    if (registry === undefined) return false;
    this.#registry = registry;
    this.#lookedFor = named;
    this.touch();
    if (!isMissing(this.#judge(registry, own))) {
      for (const [partition, log] of versions.partitions.entries()) {
        log.confirm(epochs[partition] ?? 0n);
      }
    }
    return this.#isCaughtUp() || questions.length === 0;
  }

  #answer(question: Question): void {
    if (this.#registry === undefined) return;
    const verdict = this.#judge(this.#registry, [...this.named(), ...question.named]);
    if (this.#isConfirmed(verdict)) {
      // Report only lost state. Each caller checks for itself whether the head can be read and
      // admitted.
      const isLost = verdict.kind === "held" && !verdict.byCommit;
      question.answer = { reason: isLost ? verdict.reason : undefined };
      this.#questions.delete(question);
      this.#context.tasks.signal(ANSWERED);
    }
  }
}

/** True if the verdict is held because a record references missing state. */
function isMissing(verdict: HeldVerdict): verdict is HeldVerdict & { readonly named: NamedState } {
  return verdict.kind === "held" && verdict.named !== undefined;
}

function isSame(one: NamedState, other: NamedState): boolean {
  return (
    one.registryCreatedUnixNs === other.registryCreatedUnixNs &&
    sameInputs(one.inputs, other.inputs)
  );
}
