import type { StoredRecord } from "@ringwall/actor";
import type { SourceChange } from "@ringwall/engine";
import { type WorkloadSpec, workloadSpec } from "@ringwall/policy";
import { ALL_PARTITIONS, isStillEnforced, nextWorkload, readWorkload } from "@ringwall/streams";
import type { CommitPlace } from "@ringwall/wire";
import { NewPodInput } from "./new-pod-input.ts";

/** The renderer's projection of REGISTRY's workloads. */
export class RegistryFeed {
  readonly newPods = new NewPodInput();
  readonly #workloads = new Map<string, WorkloadSpec>();
  /** Stored `enforced` flags, each with the commit that justified it. */
  readonly #flags = new Map<string, CommitPlace | undefined>();
  /** The last commit that weakened a workload. */
  readonly #weakened = new Map<string, CommitPlace>();
  /** Workloads whose latest record is unreadable, each with its partition. */
  readonly #unreadable = new Map<string, number>();
  /** By partition, the sequence of the newest record that added a flag to a rendered workload. */
  readonly #flaggedAt = new Map<number, number>();
  /** Partitions in which the record of a workload with an instance has changed. */
  #withInstances = new Set<number>();
  #awaitsConfirmation = false;
  #hasContainerChange = false;
  readonly #endpointProblems = new Map<string, string>();
  /** The workloads that have changed since the last render began: true for those that it lacks. */
  readonly #isNew = new Map<string, boolean>();

  get size(): number {
    return this.#workloads.size;
  }

  get(id: string): WorkloadSpec | undefined {
    return this.#workloads.get(id);
  }

  /** Returns a workload that was registered after the last render began. */
  getIfNew(id: string): WorkloadSpec | undefined {
    return this.#isNew.get(id) === true ? this.get(id) : undefined;
  }

  beginRender(): void {
    this.#isNew.clear();
  }

  /**
   * Records that a commit weakened a workload, voiding older flags. Returns any resulting change.
   */
  weaken(id: string, commit: CommitPlace): SourceChange | undefined {
    this.#weakened.set(id, commit);
    const known = this.#workloads.get(id);
    if (known === undefined || known.enforced === this.#isEnforced(id)) return undefined;
    const workload = { ...known, enforced: !known.enforced };
    this.newPods.workloadChanged(known, workload);
    this.#workloads.set(id, workload);
    return { kind: "workload", workload };
  }

  /** Returns the commit that voided a workload's flag, if that flag is still stored. */
  flagVoidedBy(id: string): CommitPlace | undefined {
    return this.#flags.has(id) && !this.#isEnforced(id) ? this.#weakened.get(id) : undefined;
  }

  #isEnforced(id: string): boolean {
    const flag = { enforced: this.#flags.has(id), enforcedAt: this.#flags.get(id) };
    return isStillEnforced(flag, this.#weakened.get(id));
  }

  /**
   * Returns the partitions that need a batch even if no body changes, because a gateway waits until they
   * are rendered from a record that was applied since the last call.
   * - That of a pod's record: an older body may be that of an earlier pod with the same id.
   * - All, for a report that asks for confirmation: any of them may hold a caller.
   */
  takeAwaitedPartitions(): ReadonlySet<number> {
    const partitions = this.#awaitsConfirmation ? new Set(ALL_PARTITIONS) : this.#withInstances;
    this.#withInstances = new Set();
    this.#awaitsConfirmation = false;
    return partitions;
  }

  /** True if the record of a container guest was written or removed since the last call. */
  takeContainerChange(): boolean {
    const hasChange = this.#hasContainerChange;
    this.#hasContainerChange = false;
    return hasChange;
  }

  /** The problem of each workload whose services or annotations have one. */
  get endpointProblems(): ReadonlyMap<string, string> {
    return this.#endpointProblems;
  }

  /** The workloads whose latest record this build cannot read, each with its partition. */
  get unreadable(): ReadonlyMap<string, number> {
    return this.#unreadable;
  }

  /** Returns the REGISTRY sequence of the newest flag that a render of the partition needs, or 0. */
  flaggedAt(partition: number): number {
    return this.#flaggedAt.get(partition) ?? 0;
  }

  /** Applies a workload's record, and returns the change for the engine. */
  apply(id: string, partition: number, stored: StoredRecord): SourceChange {
    const value = readWorkload(id, stored);
    if (value === "unreadable") this.#unreadable.set(id, partition);
    else this.#unreadable.delete(id);
    if (value !== "unreadable") this.#flags.delete(id);
    this.#endpointProblems.delete(id);
    const known = this.#workloads.get(id);
    const isNew = this.#isNew.get(id) ?? known === undefined;
    this.#isNew.set(id, isNew);
    const workload = nextWorkload(known, value, (record) => {
      if (record.instance !== "") this.#withInstances.add(partition);
      if (record.confirmId !== undefined) this.#awaitsConfirmation = true;
      if (record.endpointProblem) this.#endpointProblems.set(id, record.endpointProblem);
      if (record.enforced) this.#flags.set(id, record.enforcedAt);
      return { ...workloadSpec(record), enforced: this.#isEnforced(id) };
    });
    this.newPods.workloadChanged(known, workload);
    if (known?.container || workload?.container) this.#hasContainerChange = true;
    if (workload === undefined) {
      this.#workloads.delete(id);
      return { kind: "removal", id };
    }
    if (workload.enforced && !known?.enforced && !isNew)
      this.#flaggedAt.set(partition, stored.sequence);
    this.#workloads.set(id, workload);
    return { kind: "workload", workload };
  }
}
