import { type CommitPosition, isLaterCommit, partitionOf } from "@ringwall/streams";
import type { CommitPlace } from "@ringwall/wire";
import type { Heads } from "../log/heads.ts";
import type { RegistryFeed } from "../registry/registry-feed.ts";
import { FLAGS_PER_REQUEST, type FlagRequest } from "./request-flags.ts";

/** A flag to set, or the commit after which it is to be cleared. */
type Change = "set" | CommitPlace;

/**
 * Tracks pending changes to the registry's `enforced` flags. A workload's flag must be stored
 * before its enforced body is emitted, and is cleared after a commit weakens the workload. The flag
 * keeps a workload enforced even if its labels or inventory units are lost.
 */
export class EnforcedFlags {
  readonly #heads: Heads;
  readonly #registry: RegistryFeed;
  readonly #pending = new Map<string, Change>();
  /** The same changes, by the partition of REGISTRY that stores them. */
  readonly #partitions = new Map<number, Map<string, Change>>();

  constructor(heads: Heads, registry: RegistryFeed) {
    this.#heads = heads;
    this.#registry = registry;
  }

  /** The partitions with a pending change. */
  get partitions(): Iterable<number> {
    return this.#partitions.keys();
  }

  /**
   * Compares a workload's head with its registry record, either of which may be absent. Returns true if
   * its pending change is another one now.
   */
  review(id: string): boolean {
    const isMissing = this.#isEnforced(id) && this.#registry.get(id)?.enforced === false;
    const change = isMissing ? "set" : this.#registry.flagVoidedBy(id);
    if (change === this.#pending.get(id)) return false;
    const partition = partitionOf(id);
    const changes = this.#partitions.getOrInsertComputed(partition, () => new Map());
    for (const pending of [this.#pending, changes]) {
      if (change === undefined) pending.delete(id);
      else pending.set(id, change);
    }
    if (changes.size === 0) this.#partitions.delete(partition);
    return true;
  }

  /**
   * Returns the workloads whose heads must not be emitted yet. An enforced body must cite a revision of
   * REGISTRY that has its flag, so that a registry which lost the flag cannot be mistaken for that revision.
   */
  unflagged(): Set<string> {
    const found = new Set(this.#registry.renderedUnflagged.filter((id) => this.#isEnforced(id)));
    for (const [id, change] of this.#pending) if (change === "set") found.add(id);
    return found;
  }

  /**
   * Returns a partition's next request, if any. A flag is cleared only once the log, which is `written` up to
   * a commit, refers to the commit that has weakened its workload. A quarantine's flag waits for no others.
   */
  nextRequest(
    partition: number,
    written: CommitPosition | undefined,
  ): Omit<FlagRequest, "trace"> | undefined {
    const pending = [...(this.#partitions.get(partition) ?? [])];
    const changes = pending.map(([, change]) => change);
    const change = changes.includes("set")
      ? "set"
      : changes.find((each) => each !== "set" && !isLaterCommit(each, written));
    const at = change === "set" ? this.#heads.inputs : change;
    if (at === undefined) return undefined;
    const workloads = pending.filter(([, each]) => each === change).map(([id]) => id);
    const quarantined = workloads.filter((id) => this.#heads.isQuarantined(id));
    const due = quarantined.length > 0 ? quarantined : workloads;
    return { workloads: due.slice(0, FLAGS_PER_REQUEST), enforced: change === "set", at };
  }

  #isEnforced(id: string): boolean {
    return this.#heads.all.get(id)?.mode === "enforced";
  }
}
