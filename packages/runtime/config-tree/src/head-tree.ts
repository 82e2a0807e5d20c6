import { attempt, EffectFailed, type Task, waitForSignal } from "@ringwall/actor";
import type { Configuration } from "@ringwall/policy";
import {
  CONFIG_SIGNAL,
  type CommitEntry,
  type ConfigReader,
  type LogContext,
} from "@ringwall/streams";
import type { AdmissionResult } from "./admission.ts";

/** Load state of the head commit's tree. */
export type HeadState =
  /** The tree is still loading, or there is no commit. */
  | { readonly kind: "pending" }
  | { readonly kind: "admitted"; readonly configuration: Configuration }
  | { readonly kind: "bad"; readonly reason: string };

/** Dependencies of a `HeadTree`. */
interface HeadTreeDeps {
  readonly context: LogContext;
  readonly config: ConfigReader;
  /** Validates the tree of a head commit. Throws EffectFailed. */
  readonly admit: (head: CommitEntry) => Task<AdmissionResult>;
  /** Delay in milliseconds before an unreadable tree is retried. */
  readonly retryMs: number;
  /** Called when a load produces a new state. */
  readonly changed: () => void;
}

interface CommitState {
  readonly commit: string;
  readonly state: HeadState;
}

const PENDING: HeadState = { kind: "pending" };

/**
 * Tracks the configuration of the head commit, whichever instance wrote it. Retries an unreadable
 * tree until it loads or a newer commit supersedes it.
 */
export class HeadTree {
  readonly #deps: HeadTreeDeps;
  #last: CommitState = { commit: "", state: PENDING };
  /** The commit that this instance last tried to append. */
  #proposed: CommitState = this.#last;
  #isReading = false;

  constructor(deps: HeadTreeDeps) {
    this.#deps = deps;
  }

  /** Load state of the current head. */
  get state(): HeadState {
    const id = this.#deps.config.log.head?.id;
    if (id === this.#proposed.commit) return this.#proposed.state;
    return id === this.#last.commit ? this.#last.state : PENDING;
  }

  /** The current head's configuration; undefined until it has passed validation. */
  get configuration(): Configuration | undefined {
    const { state } = this;
    return state.kind === "admitted" ? state.configuration : undefined;
  }

  /**
   * Records the validated configuration of a commit that is about to be appended, so that it is not
   * loaded again. It has no effect unless that commit becomes the head.
   */
  propose(commit: string, configuration: Configuration): void {
    if (this.#deps.config.log.head?.id === this.#proposed.commit) this.#last = this.#proposed;
    this.#proposed = { commit, state: { kind: "admitted", configuration } };
  }

  /** Starts loading the head's tree, unless it is already loaded or loading. */
  refresh(): void {
    const { config, context } = this.#deps;
    if (!this.#isReading && config.isCaughtUp && this.#next() !== undefined) {
      this.#isReading = true;
      context.tasks.start(this.#run());
    }
  }

  /** Returns the head commit if its tree has not passed validation yet. */
  #next(): CommitEntry | undefined {
    return this.state.kind === "admitted" ? undefined : this.#deps.config.log.head;
  }

  *#run(): Task<void> {
    const { config, context, retryMs, changed } = this.#deps;
    for (let head = this.#next(); head !== undefined; head = this.#next()) {
      const { id } = head;
      const result = yield* attempt(this.#deps.admit(head));
      if (head !== config.log.head) continue;
      const state = stateOf(head, result);
      const isNews = state.kind !== "bad" || !isSame(state, this.state);
      this.#last = { commit: id, state };
      if (isNews) changed();
      if (state.kind !== "bad") continue;
      if (isNews) context.outbox.log("error", state.reason, { commit: id });
      // Only read failures are transient, so only they retry on a timer. A new head wakes the loop
      // immediately.
      const mayPass = result instanceof EffectFailed || result.kind === "unreadable";
      yield* waitForSignal(CONFIG_SIGNAL, mayPass ? retryMs : undefined);
    }
    this.#isReading = false;
  }
}

function isSame(state: HeadState, other: HeadState): boolean {
  return state.kind === "bad" && other.kind === "bad" && state.reason === other.reason;
}

function stateOf(head: CommitEntry, result: AdmissionResult | EffectFailed): HeadState {
  const name = `head commit ${head.sequence}`;
  if (result instanceof EffectFailed || result.kind === "unreadable") {
    const why = result instanceof EffectFailed ? result.message : result.detail;
    return { kind: "bad", reason: `${name} can't be read: ${why}` };
  }
  if (result.kind === "admitted") return { kind: "admitted", configuration: result.configuration };
  const refusing = result.findings.filter(({ warning }) => warning !== true);
  const [{ file, line, path, message, rule } = {}] = refusing;
  const more = refusing.length > 1 ? ` (and ${refusing.length - 1} more)` : "";
  const why = `${file}:${line} ${path}: ${message} [${rule}]${more}`;
  return { kind: "bad", reason: `${name} failed validation: ${why}` };
}
