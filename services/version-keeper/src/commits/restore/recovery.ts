/**
 * Keeps a restore from undoing what was decided after the backup. Each version-keeper records the
 * quarantines, grants and confirmations that it reads in journals on its own disk. Whenever it has
 * read CONFIG from the start, it compares the two:
 *
 * | the journals know                    | the keeper commits                          |
 * |--------------------------------------|---------------------------------------------|
 * | a quarantine that CONFIG has lost    | the same quarantine                         |
 * | a grant was ended early or shortened | the same end                                |
 * | the waiting commit was confirmed     | a suspension of its deadline                |
 * | the waiting commit was rolled back   | its rollback                                |
 * | it was unconfirmed at the last stop  | after `ringwall restore`: its deadline stays |
 * | nothing about it                     | after `ringwall restore`: a suspension      |
 *
 * See ADR 33.
 */
import {
  EffectFailed,
  pause,
  type StreamState,
  streamState,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import { ApiFailure, type Journal, type JournalFolder } from "@ringwall/bus";
import { findQuarantines, type Quarantine } from "@ringwall/policy";
import { CONFIG_SIGNAL, type ConfigLog, type UnconfirmedCommit } from "@ringwall/streams";
import type { HoldMonitor } from "../../held/hold-monitor.ts";
import { abbreviate } from "../abbreviate.ts";
import { requireStored } from "../commit-responses.ts";
import type { Committer } from "../committer.ts";
import { ownProposal, type Proposal } from "../confirm/proposal.ts";
import type { QuarantineDeps } from "../quarantine/head-documents.ts";
import { ConfirmationJournal } from "./confirmation-journal.ts";
import { type DeadlineDecision, decideDeadline } from "./deadline-decision.ts";
import { proposeEndingGrants } from "./end-grants.ts";
import { GrantJournal } from "./grant-journal.ts";
import type { QuarantineJournal } from "./quarantine-journal.ts";

const SIGNAL = "recovery";
const RETRY_MS = 2_000;

interface RecoveryDeps extends QuarantineDeps {
  readonly held: HoldMonitor;
  readonly committer: Committer;
  readonly quarantines: QuarantineJournal;
  readonly folder: JournalFolder | undefined;
}

/** True if the commit came from a backup. Times decide only if the restore recorded no sequence. */
export function isRestored(
  { pendingAt }: Pick<UnconfirmedCommit, "pendingAt">,
  config: Pick<StreamState, "restoredSequence" | "restoredUnixMs">,
): boolean {
  const { restoredSequence, restoredUnixMs = 0 } = config;
  if (restoredSequence === undefined) return restoredUnixMs > pendingAt.timeUnixMs;
  return pendingAt.sequence <= restoredSequence;
}

/** Repeats lost quarantines and ends of grants, and decides about the deadline of a restored commit. */
export class Recovery {
  readonly #deps: RecoveryDeps;
  readonly #confirmations: ConfirmationJournal;
  readonly #grants: GrantJournal;
  readonly #journals: readonly Pick<Journal<object>, "problem" | "retryNow" | "save">[];
  /** The last log that was read to its end, and the commit that it then had waiting. */
  #found: { readonly log: ConfigLog; waiting: UnconfirmedCommit | undefined } | undefined;
  /** The id of a restored commit that this instance is about to suspend. */
  #doubted: string | undefined;
  /** True if CONFIG has to be compared with the journals. */
  #isDue = false;
  #problem: string | undefined;

  constructor(deps: RecoveryDeps) {
    this.#deps = deps;
    this.#confirmations = new ConfirmationJournal(deps.context, deps.folder);
    this.#grants = new GrantJournal(deps.context, deps.folder);
    this.#journals = [deps.quarantines.journal, this.#grants.journal, this.#confirmations.journal];
  }

  /** The commit that is rolled back at its deadline, if there is one. */
  get timed(): UnconfirmedCommit | undefined {
    const { log } = this.#deps.context.config;
    const waiting = log.unconfirmed;
    if (this.#found?.log !== log || waiting === undefined || waiting.isSuspended) return undefined;
    return waiting.commit === this.#found.waiting?.commit ? undefined : waiting;
  }

  /** True if the waiting commit has no deadline any more, or is about to lose it. */
  get isSuspended(): boolean {
    const waiting = this.#deps.context.config.log.unconfirmed;
    return waiting !== undefined && (waiting.isSuspended || waiting.commit.id === this.#doubted);
  }

  /** The quarantines that a restore has lost, and that are not repeated yet. */
  get lostQuarantines(): Quarantine[] {
    const { context, quarantines, head } = this.#deps;
    return this.#found?.log === context.config.log ? quarantines.lost(head.configuration) : [];
  }

  /** The ids of the quarantined workloads, including those whose quarantine is yet to be repeated. */
  get quarantined(): string[] {
    const { configuration } = this.#deps.head;
    const all = [...(configuration ? findQuarantines(configuration) : []), ...this.lostQuarantines];
    return [...new Set(all.map(({ workload }) => workload))].sort();
  }

  /** Why a restore would lose, or has lost, a quarantine, a grant's end or a confirmation. */
  get problem(): string | undefined {
    return this.#problem ?? this.#journals.find(({ problem }) => problem !== undefined)?.problem;
  }

  start(): void {
    this.#deps.context.tasks.start(this.#run());
  }

  /** Brings the journals up to date. Call after each step, so that they are written before a reply. */
  update(): void {
    const { context, head, held, quarantines } = this.#deps;
    const { log, isCaughtUp } = context.config;
    if (isCaughtUp && log.pending === undefined) {
      this.#confirmations.record();
      if (this.#found?.log !== log) {
        this.#found = { log, waiting: log.unconfirmed };
        this.#schedule();
      }
      // A held control plane may be reading the streams of another one.
      const { configuration } = head;
      if (configuration && held.isClear && quarantines.record(configuration)) this.#schedule();
      if (configuration && this.#grants.record(configuration)) this.#schedule();
    }
    for (const journal of this.#journals) journal.save();
  }

  /** Records that the waiting commit is still unconfirmed. */
  stop(): void {
    const id = this.timed?.commit.id;
    if (id !== undefined) this.#confirmations.setUnconfirmed(id, true);
    for (const journal of this.#journals) {
      journal.retryNow();
      journal.save();
    }
  }

  /**
   * Commits what the journals know to be lost. With `ignoresHold`, that also works while the control
   * plane is held. Throws ApiFailure and EffectFailed.
   */
  *repeatLost(ignoresHold: boolean): Task<void> {
    const { context, committer, head } = this.#deps;
    const { config } = context;
    // Without a valid head, the next commit takes the quarantines along.
    const isRepeatable = () => head.state.kind !== "bad" && config.log.head !== undefined;
    if (isRepeatable() && this.lostQuarantines.length > 0) {
      requireStored(yield* committer.commitOwn(() => this.#proposeQuarantines(), ignoresHold));
    }
    // The head may be still loading, so this reads it.
    if (isRepeatable() && this.#grants.mayBeRevived) {
      const plan = () => proposeEndingGrants(this.#deps, this.#grants);
      requireStored(yield* committer.commitPlanned(plan, ignoresHold));
    }
    const waiting = config.log.unconfirmed;
    if (waiting && this.#confirmations.outcomeOf(waiting.commit.id) === "rolled-back") {
      requireStored(yield* committer.rollBack(waiting, ignoresHold));
    }
  }

  #schedule(): void {
    this.#isDue = true;
    this.#deps.context.tasks.signal(SIGNAL);
  }

  *#run(): Task<void> {
    for (;;) {
      if (!this.#isDue) yield* waitForSignal(SIGNAL);
      this.#isDue = false;
      const found = this.#found;
      try {
        yield* this.repeatLost(false);
        if (found?.waiting !== undefined) {
          yield* this.#settleDeadline(found.waiting);
          found.waiting = undefined;
        }
        this.#problem = undefined;
        this.#deps.context.tasks.signal(CONFIG_SIGNAL);
      } catch (error) {
        if (!(error instanceof ApiFailure || error instanceof EffectFailed)) throw error;
        this.#report(error);
        if (!this.#isDue) yield* waitForSignal(SIGNAL, RETRY_MS);
        this.#isDue = true;
      }
    }
  }

  /** Being held, or still loading, is reported elsewhere. */
  #report({ code, message }: ApiFailure | EffectFailed): void {
    const problem = code === "held" || code === "unavailable" ? undefined : message;
    if (problem !== undefined && problem !== this.#problem) {
      this.#deps.context.outbox.log("error", `could not recover from a restore: ${problem}`);
    }
    this.#problem = problem;
  }

  #proposeQuarantines(): Proposal | undefined {
    const ids = this.lostQuarantines.map(({ workload }) => workload);
    if (ids.length === 0) return undefined;
    const message = `quarantine ${abbreviate(ids)} again after a restore`;
    return { ...ownProposal(this.#deps.context.config.log, message), repeatsQuarantines: true };
  }

  *#settleDeadline(waiting: UnconfirmedCommit): Task<void> {
    const { id } = waiting.commit;
    if (!this.#hasDeadline(id)) return;
    const outcome = this.#confirmations.outcomeOf(id);
    // A confirmation counts wherever the commit came from, so it does not wait for the server.
    const isFromBackup =
      outcome !== "confirmed" && isRestored(waiting, yield* streamState("CONFIG"));
    yield* this.#carryOut(decideDeadline(outcome, isFromBackup), waiting);
    this.#confirmations.setUnconfirmed(id, false);
  }

  *#carryOut(decision: DeadlineDecision, waiting: UnconfirmedCommit): Task<void> {
    const { id, sequence } = waiting.commit;
    // The log replaces this object when any instance commits a decision.
    const isUndecided = () => this.#deps.context.config.log.unconfirmed === waiting;
    switch (decision.kind) {
      case "unchanged":
        return;
      case "confirmed": {
        this.#doubted = id;
        const message = `suspend the deadline of commit ${sequence}: it was confirmed after the backup`;
        return yield* this.#commitIf(() => this.#hasDeadline(id), message, { suspends: id });
      }
      case "unconfirmed": {
        yield* pause(decision.delayMs);
        const message = `keep the deadline of commit ${sequence} after a restore: nobody has confirmed it`;
        return yield* this.#commitIf(isUndecided, message, { keepsDeadline: id });
      }
      case "unknown": {
        this.#doubted = id;
        yield* pause(decision.delayMs);
        const message = `suspend the deadline of commit ${sequence}: it may have been confirmed after the backup`;
        return yield* this.#commitIf(isUndecided, message, { suspends: id });
      }
    }
  }

  /** Commits a decision about the deadline, if it is still needed when its turn comes. */
  *#commitIf(
    isNeeded: () => boolean,
    message: string,
    fields: Pick<Proposal, "suspends" | "keepsDeadline">,
  ): Task<void> {
    const { context, committer } = this.#deps;
    const propose = (): Proposal | undefined =>
      isNeeded() ? { ...ownProposal(context.config.log, message), ...fields } : undefined;
    requireStored(yield* committer.commitOwn(propose, false));
    this.#doubted = undefined;
  }

  /** True if the commit awaits confirmation, and its deadline is not suspended. */
  #hasDeadline(id: string): boolean {
    const waiting = this.#deps.context.config.log.unconfirmed;
    return waiting?.commit.id === id && !waiting.isSuspended;
  }
}
