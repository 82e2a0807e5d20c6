/** A commit's rollout progress, as `ringwall trace` reports it. */
export interface RolloutProgress {
  /** `offline`: only offline hosts lack the commit. `nobody`: it affects no host. */
  readonly state: "converged" | "offline" | "under-way" | "held" | "unknown" | "nobody";
  readonly text: string;
  /** Milliseconds until the last host acknowledged the commit. Undefined if unknown. */
  readonly tookMs: number | undefined;
}

/** One commit in the list. */
export interface CommitRow {
  readonly sequence: number;
  readonly id: string;
  readonly author: string;
  readonly message: string;
  readonly timeUnixMs: number;
  readonly puts: number;
  readonly deletes: number;
  readonly weakens: number;
  readonly revision: string;
  /** The author's reason for overriding failed checks; empty if there were none. */
  readonly override: string;
  readonly isWaiting: boolean;
}

/** Commits, newest first. */
export interface CommitsAnswer {
  readonly commits: readonly CommitRow[];
  readonly more: boolean;
}

/** The filters of the Changes screen, as typed. An empty one matches everything. */
export interface ChangeFilter {
  readonly since: string;
  readonly until: string;
  /** A part of the author's name. */
  readonly author: string;
  /** A filter that matches one workload, or the id of a removed one. */
  readonly workload: string;
}

/** One policy version of a workload. */
export interface VersionRow {
  readonly version: number;
  readonly timeUnixMs: number;
  /** The newest commit at that time. A change of the fleet may have caused the version instead. */
  readonly sequence: number;
  readonly isRemoval: boolean;
  readonly changes: readonly string[];
  readonly moreChanges: number;
}

/** The commits that match a filter or, if it names a workload, that workload's policy versions. */
export interface ChangesAnswer extends CommitsAnswer {
  /** The id of the workload that the filter names; otherwise empty. */
  readonly workload: string;
  readonly versions: readonly VersionRow[];
  /** Says which versions are missing from the list. Empty if none are. */
  readonly gap: string;
}

/** A host's join, removal or revocation, in the words of `ringwall audit`. */
export interface EventRow {
  readonly timeUnixMs: number;
  readonly who: string;
  readonly verb: string;
  readonly target: string;
  readonly action: string;
}

/** Host events, newest first. */
export interface EventsAnswer {
  readonly events: readonly EventRow[];
  /** Set if a part of the range was not covered. `beforeUnixMs` is 0 if the log is empty. */
  readonly gap?: { readonly cause: "limit" | "log-start"; readonly beforeUnixMs: number };
}

/** One stage of a commit's rollout. */
export interface RolloutStage {
  readonly name: "stored" | "rendered" | "versioned" | "acknowledged";
  readonly done: number;
  readonly of: number;
  /** Milliseconds from storing the commit until the stage finished. Undefined until then. */
  readonly lastMs: number | undefined;
}

/** A host that lacks a commit, with the reason that `ringwall apply` prints. */
export interface MissingHost {
  readonly workload: string;
  readonly reason: string;
  readonly detail: string;
}

/** The first items of a list, and the length of the whole list. */
export interface FirstOf<Item> {
  readonly items: readonly Item[];
  readonly total: number;
}

/** The hosts and stages of one commit's rollout. */
export interface RolloutAnswer {
  readonly reached: RolloutProgress;
  readonly hops: readonly RolloutStage[];
  readonly missing: FirstOf<MissingHost>;
  readonly acked: FirstOf<string>;
  readonly removed: FirstOf<string>;
  /** Why the hosts and times may be wrong. Empty if they are exact. */
  readonly doubt: string;
}

export type Change = "added" | "changed" | "removed";

/** One commit with the files that it changed. */
export interface CommitAnswer {
  readonly commit: CommitRow;
  readonly files: readonly {
    readonly path: string;
    /** Such as `repo shop`, or `nobody`. */
    readonly owner: string;
    readonly change: Change;
    /** Diff lines, each prefixed with `+`, `-` or a space. */
    readonly diff: readonly string[];
  }[];
  readonly moreFiles: number;
}

/** A heading of `ringwall show --flows` with its first lines. */
export interface EffectSection {
  readonly kind: "opens" | "closes" | "warning" | "plain";
  readonly title: string;
  readonly lines: readonly string[];
  readonly more: number;
}

/** What a commit opens and closes among the workloads of its time. */
export type EffectAnswer =
  | {
      readonly state: "computed";
      readonly sections: readonly EffectSection[];
      readonly fleetSize: number;
      readonly fleetUnixMs: number;
    }
  /** The fleet is large, so the user has to ask for the computation. */
  | { readonly state: "on-request"; readonly fleetSize: number };

interface OfCommit {
  readonly sequence: number;
}

/** The queries of the Changes screen. */
export interface ChangeQueries {
  readonly commits: { readonly ask: { readonly most: number }; readonly answer: CommitsAnswer };
  readonly changes: {
    readonly ask: ChangeFilter & { readonly most: number };
    readonly answer: ChangesAnswer;
  };
  readonly events: {
    /** `workload` is an id. Events before `floorUnixMs` belong to a page that is not shown yet. */
    readonly ask: ChangeFilter & { readonly floorUnixMs: number; readonly maxRecords: number };
    readonly answer: EventsAnswer;
  };
  readonly reached: { readonly ask: OfCommit; readonly answer: RolloutProgress };
  readonly rollout: { readonly ask: OfCommit; readonly answer: RolloutAnswer };
  readonly commit: { readonly ask: { readonly name: string }; readonly answer: CommitAnswer };
  readonly effect: {
    readonly ask: OfCommit & { readonly isRequested: boolean };
    readonly answer: EffectAnswer;
  };
}
