import { EffectFailed, pause, type Task, waitForSignal } from "@ringwall/actor";
import { count } from "@ringwall/basics";
import { ApiFailure } from "@ringwall/bus";
import type { HeadTree } from "@ringwall/config-tree";
import { type Configuration, documentPath, type ExpiringRule, grantIdOf } from "@ringwall/policy";
import { type CommitEntry, encodeChange } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";
import { requireStored } from "../commit-responses.ts";
import type { Committer } from "../committer.ts";
import { ownProposal, type Proposal } from "../confirm/proposal.ts";
import { keysOf } from "../quarantine/tree-draft.ts";
import { endingOf, rulesToEnd } from "./due-rules.ts";

const SIGNAL = "deadlines";
const RETRY_MS = 2_000;

/** A timer does not follow a step of the clock, so it is set again this often. */
const MAX_WAIT_MS = 30_000;

/** Keeps a commit's record small. */
const MAX_RULES = 200;

interface DeadlineTimerDeps {
  readonly context: KeeperLogs;
  readonly head: HeadTree;
  readonly committer: Pick<Committer, "commitOwn">;
  /** True if the other instances have outvoted this one's clock. */
  readonly hasWrongClock: () => boolean;
}

/**
 * Makes a commit when a rule's deadline has passed. That takes the rule out of the rendered policies, deletes it
 * if it is a grant, and records its end. Hosts do not wait for it. Every instance tries, and the CONFIG fence lets
 * one succeed. See ADR 62.
 */
export class DeadlineTimer {
  readonly #deps: DeadlineTimerDeps;
  #known: { head?: CommitEntry | undefined; configuration?: Configuration | undefined } = {};
  /** The `rulesToEnd` of `#known`. */
  #rules: readonly ExpiringRule[] = [];

  constructor(deps: DeadlineTimerDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#deps.context.tasks.start(this.#run());
  }

  /** Follows the head. Call after each step. */
  update(): void {
    const { config, tasks } = this.#deps.context;
    const { head, commits } = config.log;
    const configuration = config.isCaughtUp ? this.#deps.head.configuration : undefined;
    if (head === this.#known.head && configuration === this.#known.configuration) return;
    this.#known = { head, configuration };
    this.#rules = configuration === undefined ? [] : rulesToEnd(configuration, commits);
    if (this.#rules.length > 0) tasks.signal(SIGNAL);
  }

  *#run(): Task<void> {
    const { context, committer, hasWrongClock } = this.#deps;
    let reported = "";
    for (;;) {
      const [next] = this.#rules;
      const restMs = next && next.expiresUnixS * 1000 - context.moment().wallMs;
      if (restMs === undefined || restMs > 0 || hasWrongClock()) {
        const waitMs = restMs !== undefined && restMs > 0 ? restMs : RETRY_MS;
        yield* waitForSignal(SIGNAL, next && Math.min(waitMs, MAX_WAIT_MS));
        continue;
      }
      try {
        requireStored(yield* committer.commitOwn(() => this.#propose(), false));
        reported = "";
      } catch (error) {
        if (!(error instanceof ApiFailure || error instanceof EffectFailed)) throw error;
        // A hold is reported elsewhere, and a conflict with another commit is temporary.
        const isNews = !["held", "unavailable"].includes(error.code) && error.message !== reported;
        if (isNews) context.outbox.log("error", `could not record a rule's end: ${error.message}`);
        reported = error.message;
        yield* pause(RETRY_MS);
      }
      this.update();
    }
  }

  #propose(): Proposal | undefined {
    const { config, moment } = this.#deps.context;
    this.update();
    const { wallMs } = moment();
    const due = this.#rules
      .slice(0, MAX_RULES)
      .filter((each) => each.expiresUnixS * 1000 <= wallMs);
    const endings = [...new Map(due.map(endingOf).map((each) => [each.id, each])).values()];
    const [first] = endings;
    if (first === undefined) return undefined;
    const others = endings.length > 1 ? `; so did ${count(endings.length - 1, "other")}` : "";
    const { request } = ownProposal(config.log, first.text + others);
    const deletes = due
      .filter(({ ruleset }) => grantIdOf(ruleset) !== undefined)
      .flatMap(({ ruleset }) => keysOf(documentPath("Ruleset", ruleset.name)))
      .filter((key) => config.log.tree.get(key) !== undefined)
      .sort();
    return { request: { ...request, ...encodeChange({ puts: [], deletes }) }, endings };
  }
}
