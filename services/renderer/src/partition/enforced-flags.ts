import type { Task } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import type { Head } from "@ringwall/engine";
import type { CommitPosition, Names } from "@ringwall/streams";
import type { CommitPlace } from "@ringwall/wire";
import type { RegistryFeed } from "../registry/registry-feed.ts";

/** Maximum number of workloads per request. */
export const FLAGS_PER_REQUEST = 2_000;

interface PendingFlags {
  readonly flags: Set<string>;
  /** Flags to clear, each with the commit that weakened the workload. */
  readonly clears: Map<string, CommitPlace>;
}

/**
 * Tracks pending changes to the registry's `enforced` flags. A workload's flag must be stored
 * before its enforced body is emitted, and is cleared after a commit weakens the workload. The flag
 * keeps a workload enforced even if its labels or inventory units are lost.
 */
export class EnforcedFlags {
  readonly #pending = new Map<number, PendingFlags>();

  /**
   * Compares a workload's head with its registry record, either of which may be absent, and updates
   * the pending flags. Returns true if they changed.
   */
  review(partition: number, id: string, head: Head | undefined, registry: RegistryFeed): boolean {
    const { flags, clears } = this.#of(partition);
    const isMissing = head?.mode === "enforced" && registry.get(id)?.enforced === false;
    const end = isMissing ? undefined : registry.flagVoidedBy(id);
    const isSame = flags.has(id) === isMissing && clears.get(id) === end;
    if (isMissing) {
      flags.add(id);
    } else {
      flags.delete(id);
    }
    if (end === undefined) {
      clears.delete(id);
    } else {
      clears.set(id, end);
    }
    return !isSame;
  }

  /** True if any flag of a partition has to be set or cleared. */
  hasPending(partition: number): boolean {
    const { flags, clears } = this.#of(partition);
    return flags.size + clears.size > 0;
  }

  /** Returns up to `FLAGS_PER_REQUEST` workloads that must be flagged before the partition emits. */
  flags(partition: number): readonly string[] {
    return [...this.#of(partition).flags].slice(0, FLAGS_PER_REQUEST);
  }

  /** Returns the next group of flags to clear, all weakened by one commit. Undefined if none. */
  clears(partition: number): Pick<FlagRequest, "workloads" | "at"> | undefined {
    const clears = [...this.#of(partition).clears];
    const at = clears[0]?.[1];
    const workloads = clears.filter(([, commit]) => commit === at).map(([id]) => id);
    return at === undefined ? undefined : { workloads: workloads.slice(0, FLAGS_PER_REQUEST), at };
  }

  #of(partition: number): PendingFlags {
    let wanted = this.#pending.get(partition);
    if (wanted === undefined) {
      wanted = { flags: new Set(), clears: new Map() };
      this.#pending.set(partition, wanted);
    }
    return wanted;
  }
}

/** Flags to set or clear. */
export interface FlagRequest {
  readonly workloads: readonly string[];
  readonly enforced: boolean;
  /** The commit that justifies the change. */
  readonly at: CommitPosition;
  /** Trace context of the render that needs the flags. */
  readonly trace: string | undefined;
}

/** Asks the partition's registrar to set or clear flags. Returns an error message on failure. */
export function* requestFlags(
  names: Names,
  partition: number,
  { workloads, enforced, at: { generation, configSequence }, trace }: FlagRequest,
): Task<string | undefined> {
  const at = { generation, configSequence };
  const order = { workloads: [...workloads], enforced, at };
  const { error } = yield* callService(names, "workload.enforced", order, { partition, trace });
  return error === undefined ? undefined : `${error.code}: ${error.message}`;
}
