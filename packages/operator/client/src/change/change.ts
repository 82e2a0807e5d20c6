import type { ModeChange } from "@ringwall/policy";
import type { LayerName } from "../tree/live-file.ts";
import type { LiveTree } from "../tree/tree.ts";

/** One file to add or replace. */
export interface Put {
  readonly layer: LayerName;
  readonly path: string;
  readonly bytes: Uint8Array;
}

/** One file to remove. */
export interface Removal {
  readonly layer: LayerName;
  readonly path: string;
}

/** A proposed commit: changes to the live tree, relative to the `base` tree that was read. */
export interface Change {
  readonly base: LiveTree;
  readonly puts: readonly Put[];
  readonly removals: readonly Removal[];
  readonly message: string;
  /** A name to record next to the signer's, for example the person that a CI job acts for. */
  readonly claimedAuthor?: string;
  /** The environment that the author expects; empty accepts the control plane's own. */
  readonly environment: string;
  readonly dryRun: boolean;
  /** Git revision that the documents come from, if any. */
  readonly revision?: string;
  /** If set, the control plane rolls the commit back unless it is confirmed within this time. */
  readonly confirmWithinMs?: number;
  /**
   * Reason to commit even if connection tests fail or observed flows may be denied. Without one,
   * such a commit is rejected.
   */
  readonly override?: string;
  /** True if the change may lift or alter quarantines. Any other change that would is refused. */
  readonly editsQuarantines?: boolean;
  /** Id of the pending commit to confirm. A confirmation changes nothing else. */
  readonly confirms?: Uint8Array;
  /** Id of the pending commit to roll back at once. A rejection changes nothing else. */
  readonly rejects?: Uint8Array;
  /** New contents of the ledger, which lists the files that a declared repo owns. Default: keep. */
  readonly ledger?: Uint8Array;
  /** The declared repo that the change applies, as `ledger` names it. */
  readonly repo?: string;
  /** That repo's former name, if this is its first apply after a rename. */
  readonly formerRepo?: string;
  /** The first commit of that repo's Git history. */
  readonly gitRoot?: string;
  /** True if the documents come from a user's files, which must not undo the edits of `label` and `mode`. */
  readonly appliesFiles?: boolean;
  /** True to undo those all the same. */
  readonly overwritesEdits?: boolean;
  /** For a rollback, the id of the commit whose tree it restores. */
  readonly restores?: Uint8Array;
}

/**
 * Workloads whose agent does not support ordered rules, such as deny and outbound rules. Such an agent
 * is frozen: it keeps its last policy and gets no updates. Empty lists are omitted.
 */
export interface FrozenAgents {
  /** Agents that the change freezes. */
  readonly frozen?: readonly string[];
  /** Agents that are frozen both before and after the change, so it does not reach them. */
  readonly stillFrozen?: readonly string[];
  /** Agents that the change freezes unless they support it; no gateway knows their schema level. */
  readonly maybeFrozen?: readonly string[];
}

/** A commit's effect on how hosts enforce: their modes, and whether their agents can follow it. */
export interface ModeEffect extends ModeChange, FrozenAgents {
  /** Hosts that become enforced with no rule allowing any inbound traffic. */
  readonly closed: readonly string[];
  /** The pods among `closed` that a NetworkPolicy isolates. Absent if there are none. */
  readonly isolated?: readonly string[];
  /** The container projects that get their first enforced guest on a host. Empty lists are omitted. */
  readonly enforcedProjects?: readonly HostProject[];
  /** Those of them that close their engine's default network, which image builds need. */
  readonly stopsBuilds?: readonly HostProject[];
  /** Those whose host has more projects on that network than it can name. */
  readonly mayStopBuilds?: readonly HostProject[];
}

/** A container project on one host. */
export interface HostProject {
  readonly host: string;
  readonly project: string;
}
