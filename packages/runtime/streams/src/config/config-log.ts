import { create } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import {
  type AcceptState,
  type CommitPlace,
  CommitPlaceSchema,
  type CommitRequest,
  type ConfigCommit,
  type Ending,
  type Inputs,
  toHex,
} from "@ringwall/wire";
import { commitName } from "../inputs.ts";
import { readConfigRecord } from "../records.ts";
import { commitId, readChange } from "./commit-codec.ts";
import { keyOf, LiveTree, type TreeChange } from "./live-tree.ts";

/** A commit as `ConfigLog` keeps it in memory. Ids and digests are hex strings. */
export interface CommitEntry {
  readonly id: string;
  readonly sequence: number;
  /** Generation in force when the commit was appended. */
  readonly generation: bigint;
  readonly author: string;
  /** The unverified name given with `--author`; empty if there was none. */
  readonly claimedAuthor: string;
  readonly message: string;
  readonly timeUnixMs: bigint;
  readonly change: TreeChange;
  /** Number of workloads that the commit took out of enforced mode. */
  readonly weakens: number;
  /** Git commit that the documents came from; empty if none. */
  readonly revision: string;
  /** The author's reason for overriding failed checks; empty if there was no override. */
  readonly override: string;
  /** The id with which a client may repeat its request; empty if it had none. */
  readonly requestId: string;
  readonly treeSha256: string;
  /** Empty when the tree has no ledger. */
  readonly ledgerSha256: string;
  /** The declared repo that the commit applies, and its name before a rename; otherwise empty. */
  readonly repo: string;
  readonly formerRepo: string;
  /** The first commit of that repo's Git history; empty if unknown. */
  readonly gitRoot: string;
  /** True if the documents came from a user's files. */
  readonly appliesFiles: boolean;
  /** The disposable host whose documents the commit removed; empty for other commits. */
  readonly forgetsMachine: string;
  /** The rules and grants whose end at their deadlines the commit records. */
  readonly endings: readonly Ending[];
  /** The selector of the author's scope; empty if there was none. */
  readonly scope: string;
  /** For a rollback, the id of the commit that it restores, which is empty if there was none. */
  readonly restores: string | undefined;
}

/** A commit that is rolled back unless it is confirmed in time. */
export interface UnconfirmedCommit {
  readonly commit: CommitEntry;
  readonly stored: RecordPlace;
  /** Time allowed for the confirmation, counted from the time of `stored`. */
  readonly withinMs: number;
  /** True if the deadline no longer applies, because a restore may have lost the confirmation. */
  readonly isSuspended: boolean;
  /** The commit's record, or that of the latest commit that kept its deadline after a restore. */
  readonly pendingAt: RecordPlace;
}

/** Where and when a record was stored. */
type RecordPlace = Pick<StoredRecord, "sequence" | "timeUnixMs" | "storedAtMs">;

/** How the wait for a commit's confirmation ended. */
export interface Settlement {
  readonly id: string;
  readonly outcome: "confirmed" | "rolled-back";
}

/** The sequences of an unconfirmed commit and of the commit that rolled it back. */
interface Rollback {
  readonly sequence: number;
  readonly by: number;
}

/**
 * How much a `ConfigLog` retains: every commit with its changes (`commits`), the live tree at the
 * head (`tree`), or only the commit ids (`ids`).
 */
export type Retention = "commits" | "tree" | "ids";

const NO_CHANGE: TreeChange = { puts: [], deletes: [] };

/**
 * The state built by replaying (folding) CONFIG in order: head commit, live tree, generation,
 * environment, commit ids, and the lost commits that an operator has overruled. A commit whose
 * changes are in a blob pauses the replay until `supply` provides them. An unreadable record stops
 * it permanently.
 */
export class ConfigLog {
  readonly tree = new LiveTree();
  readonly commits: CommitEntry[] = [];
  /** Those of `commits` that have endings. */
  readonly endingCommits: CommitEntry[] = [];
  /** In order. Retained only together with the commits. */
  readonly settlements: Settlement[] = [];
  readonly #retention: Retention;
  readonly #folded: (record: StoredRecord, counts: boolean) => void;
  /** Id and storage time of each commit, by sequence. */
  readonly #commitsBySequence = new Map<
    number,
    { readonly id: string; readonly storedUnixMs: number }
  >();
  readonly #overruled = new Set<string>();
  /** The commits that only the ends of rules have followed, and the keys that those ends have deleted. */
  readonly #beforeEndings = new Set<string>();
  readonly #endedKeys = new Set<string>();
  readonly #queue: StoredRecord[] = [];
  #weakened = new Map<string, CommitPlace>();
  #unconfirmed: UnconfirmedCommit | undefined;
  #rollback: Rollback | undefined;
  #head: CommitEntry | undefined;
  #generation = 0n;
  #environment = "";
  #lastSequence = 0;
  #waiting: { readonly commit: ConfigCommit; readonly record: StoredRecord } | undefined;
  #problem: string | undefined;

  /**
   * `folded` is called for each record. `counts` is false for a commit whose parent is not the
   * head, which is ignored. That happens when a retried write passes the sequence check on a stream
   * that was rolled back and grew again; the commit that is already there wins.
   */
  constructor(
    kept: Retention,
    folded: (record: StoredRecord, counts: boolean) => void = () => undefined,
  ) {
    this.#retention = kept;
    this.#folded = folded;
  }

  /** Sequence of the last replayed record, or 0. It is the fence for the next append. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** When the first commit was stored. Undefined if there is none. */
  get firstCommitUnixMs(): number | undefined {
    return this.#commitsBySequence.values().next().value?.storedUnixMs;
  }

  get head(): CommitEntry | undefined {
    return this.#head;
  }

  /**
   * True if the stream has had no record: no commit and no accepted state. A new installation and a
   * wiped store look the same here, so other evidence has to tell them apart.
   */
  get isEmpty(): boolean {
    return this.#lastSequence === 0 && this.#waiting === undefined && this.#problem === undefined;
  }

  /**
   * The generation in Unix milliseconds: set by the first commit and increased by each accepted
   * state. 0 if there is neither.
   */
  get generation(): bigint {
    return this.#generation;
  }

  /** Environment named by the first commit; empty if there is none. */
  get environment(): string {
    return this.#environment;
  }

  /** The commit that awaits confirmation. There is at most one. */
  get unconfirmed(): UnconfirmedCommit | undefined {
    return this.#unconfirmed;
  }

  /** The last commit of this generation that was rolled back because it was not confirmed. */
  get takenBack(): Rollback | undefined {
    return this.#rollback;
  }

  /** The commit whose change list must be passed to `supply` before the replay continues. */
  get pending(): { readonly sequence: number; readonly changesBlob: string } | undefined {
    const waiting = this.#waiting;
    return (
      waiting && {
        sequence: waiting.record.sequence,
        changesBlob: toHex(waiting.commit.changesBlob),
      }
    );
  }

  /** Why the replay has stopped permanently, if it has. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Id of the commit at a sequence. */
  idAt(sequence: number): string | undefined {
    return this.#commitsBySequence.get(sequence)?.id;
  }

  /**
   * True if a request is based on the head, apart from commits that record the ends of other rules. Those remove
   * nothing that time had not removed, and with many grants a slow client would lose to one in every attempt.
   */
  isCurrent(request: Pick<CommitRequest, "expectedParent" | "puts" | "deletes">): boolean {
    const parent = toHex(request.expectedParent);
    if (parent === (this.#head?.id ?? "")) return true;
    const keys = [...request.puts, ...request.deletes].map(({ layer, path }) => keyOf(layer, path));
    return this.#beforeEndings.has(parent) && !keys.some((key) => this.#endedKeys.has(key));
  }

  /** When the commit at a sequence was stored, Unix milliseconds. */
  storedAt(sequence: number): number | undefined {
    return this.#commitsBySequence.get(sequence)?.storedUnixMs;
  }

  /** True if CONFIG has the commit that `inputs` refer to, or an accepted state overrules it. */
  has(inputs: Pick<Inputs, "configSequence" | "commitId">): boolean {
    return (
      this.idAt(Number(inputs.configSequence)) === toHex(inputs.commitId) ||
      this.#overruled.has(commitName(inputs))
    );
  }

  /** Returns the last commit that took a workload out of enforced mode. */
  weakenedBy(workload: string): CommitPlace | undefined {
    return this.#weakened.get(workload);
  }

  /**
   * Returns and clears the workloads taken out of enforced mode since the previous call, each with
   * the last commit that did so.
   */
  takeWeakened(): ReadonlyMap<string, CommitPlace> {
    const weakened = this.#weakened;
    this.#weakened = new Map();
    return weakened;
  }

  /** Applies the next record of the stream, or queues it while a change list is pending. */
  fold(record: StoredRecord): void {
    this.#queue.push(record);
    this.#pump();
  }

  /** Provides the change list that `pending` refers to, and resumes the replay. */
  supply(change: TreeChange): void {
    const waiting = this.#waiting;
    if (waiting !== undefined) {
      this.#waiting = undefined;
      this.#append(waiting.commit, waiting.record, change);
      this.#pump();
    }
  }

  #pump(): void {
    while (this.#waiting === undefined && this.#problem === undefined) {
      const record = this.#queue.shift();
      if (record === undefined) return;
      this.#fold(record);
    }
  }

  #fold(stored: StoredRecord): void {
    const record = readConfigRecord(stored);
    switch (record?.case) {
      case "commit":
        this.#foldCommit(record.value, stored);
        break;
      case "acceptState":
        this.#foldAccept(record.value);
        this.#finishRecord(stored, true);
        break;
      default:
        this.#problem = `CONFIG record ${stored.sequence} can't be read by this build`;
    }
  }

  #foldCommit(commit: ConfigCommit, stored: StoredRecord): void {
    const id = toHex(commit.id);
    // Readers that track only ids skip the hash check. Version-keepers and renderers perform it.
    if (this.#retention !== "ids" && id !== toHex(commitId(commit))) {
      this.#problem = `CONFIG record ${stored.sequence} is damaged: its hash does not match its id ${id}`;
    } else if (toHex(commit.parent) !== (this.#head?.id ?? "")) {
      this.#finishRecord(stored, false);
    } else if (commit.changesBlob.length > 0 && this.#retention !== "ids") {
      this.#waiting = { commit, record: stored };
    } else {
      this.#append(commit, stored, this.#retention === "ids" ? NO_CHANGE : readChange(commit));
    }
  }

  #append(commit: ConfigCommit, stored: StoredRecord, change: TreeChange): void {
    if (this.#head === undefined) this.#environment = commit.environment;
    this.#raiseGeneration(commit.generation);
    const { sequence } = stored;
    const entry: CommitEntry = {
      id: toHex(commit.id),
      sequence,
      generation: this.#generation,
      author: commit.author,
      claimedAuthor: commit.claimedAuthor,
      message: commit.message,
      timeUnixMs: commit.timeUnixMs,
      change,
      weakens: commit.weakens.length,
      revision: commit.revision,
      override: commit.override,
      requestId: toHex(commit.requestId),
      treeSha256: toHex(commit.treeSha256),
      ledgerSha256: toHex(commit.ledgerSha256),
      repo: commit.repo,
      formerRepo: commit.formerRepo,
      gitRoot: commit.gitRoot,
      appliesFiles: commit.appliesFiles,
      forgetsMachine: commit.forgetsMachine,
      endings: commit.endings,
      scope: commit.scope,
      restores: this.#restoredBy(commit),
    };
    this.tree.apply(change);
    if (entry.endings.length === 0) {
      this.#beforeEndings.clear();
      this.#endedKeys.clear();
    } else {
      this.#beforeEndings.add(toHex(commit.parent));
      for (const key of change.deletes) this.#endedKeys.add(key);
    }
    this.#head = entry;
    if (this.#retention === "commits") this.commits.push(entry);
    if (this.#retention === "commits" && entry.endings.length > 0) this.endingCommits.push(entry);
    this.#commitsBySequence.set(sequence, { id: entry.id, storedUnixMs: stored.timeUnixMs });
    this.#updateUnconfirmed(commit, entry, stored);
    const generation = this.#generation;
    const place = create(CommitPlaceSchema, { generation, configSequence: BigInt(sequence) });
    for (const workload of commit.weakens) this.#weakened.set(workload, place);
    this.#finishRecord(stored, true);
  }

  #restoredBy({ restores, takesBack }: ConfigCommit): string | undefined {
    if (takesBack.length === 0) return toHex(restores) || undefined;
    const id = toHex(takesBack);
    return this.commits[this.commits.findLastIndex((each) => each.id === id) - 1]?.id ?? "";
  }

  #updateUnconfirmed(commit: ConfigCommit, entry: CommitEntry, record: RecordPlace): void {
    const { sequence, timeUnixMs, storedAtMs } = record;
    const stored = { sequence, timeUnixMs, storedAtMs };
    const waiting = this.#unconfirmed;
    if (waiting !== undefined) {
      const isWaiting = (id: Uint8Array) => toHex(id) === waiting.commit.id;
      if (isWaiting(commit.takesBack)) {
        this.#rollback = { sequence: waiting.commit.sequence, by: entry.sequence };
        this.#settle("rolled-back");
      } else if (isWaiting(commit.confirms)) {
        this.#settle("confirmed");
      } else if (isWaiting(commit.suspends)) {
        this.#unconfirmed = { ...waiting, isSuspended: true };
      } else if (isWaiting(commit.keepsDeadline)) {
        this.#unconfirmed = { ...waiting, pendingAt: stored };
      }
    }
    if (commit.confirmWithinMs === 0n) return;
    this.#unconfirmed = {
      commit: entry,
      stored,
      withinMs: Number(commit.confirmWithinMs),
      isSuspended: false,
      pendingAt: stored,
    };
  }

  #settle(outcome: Settlement["outcome"]): void {
    const id = this.#unconfirmed?.commit.id;
    if (id !== undefined && this.#retention === "commits") this.settlements.push({ id, outcome });
    this.#unconfirmed = undefined;
  }

  #finishRecord(record: StoredRecord, counts: boolean): void {
    this.#lastSequence = record.sequence;
    this.#folded(record, counts);
  }

  /**
   * Accepting a state also confirms its unconfirmed commit, because the confirmation may have been
   * lost.
   */
  #foldAccept(accept: AcceptState): void {
    this.#raiseGeneration(accept.generation);
    this.#settle("confirmed");
    this.#rollback = undefined;
    for (const commit of accept.overruled) this.#overruled.add(commitName(commit));
  }

  #raiseGeneration(generation: bigint): void {
    this.#generation = generation > this.#generation ? generation : this.#generation;
  }
}
