import type { StoredRecord } from "@ringwall/actor";
import type { SourceChange } from "@ringwall/engine";
import { type WorkloadSpec, workloadSpec } from "@ringwall/policy";
import { isStillEnforced, nextWorkload, readWorkload, WorkloadDecoder } from "@ringwall/streams";
import type { CommitPlace } from "@ringwall/wire";
import { NewPodInput } from "./new-pod-input.ts";

/** The renderer's projection of REGISTRY's workloads. */
export class RegistryFeed {
  readonly newPods = new NewPodInput();
  readonly #workloads = new Map<string, WorkloadSpec>();
  readonly #decoder = new WorkloadDecoder(() => this.size);
  /** Stored `enforced` flags, each with the commit that justified it. */
  readonly #flags = new Map<string, CommitPlace | undefined>();
  /** The last commit that weakened a workload. */
  readonly #weakened = new Map<string, CommitPlace>();
  readonly #unreadable = new Set<string>();
  /** The sequences of the records that have flagged or removed an unflagged workload since the last render's inputs. */
  readonly #unflaggedUntil = new Map<string, number>();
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

  /** Call when a render from a revision has ended. */
  endRender(revision: number): void {
    for (const [id, sequence] of this.#unflaggedUntil)
      if (sequence <= revision) this.#unflaggedUntil.delete(id);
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

  /** The problem of each workload whose services or annotations have one. */
  get endpointProblems(): ReadonlyMap<string, string> {
    return this.#endpointProblems;
  }

  /** The workloads whose latest record this build cannot read. */
  get unreadable(): ReadonlySet<string> {
    return this.#unreadable;
  }

  /** The workloads that lacked a flag in the last render's inputs, and have got it or left since. */
  get renderedUnflagged(): MapIterator<string> {
    return this.#unflaggedUntil.keys();
  }

  /** Applies a workload's record, and returns the change for the engine. */
  apply(id: string, stored: StoredRecord): SourceChange {
    const value = readWorkload(id, stored, this.#decoder);
    if (value === "unreadable") this.#unreadable.add(id);
    else this.#unreadable.delete(id);
    if (value !== "unreadable") this.#flags.delete(id);
    this.#endpointProblems.delete(id);
    const known = this.#workloads.get(id);
    const isNew = this.#isNew.get(id) ?? known === undefined;
    this.#isNew.set(id, isNew);
    const workload = nextWorkload(known, value, (record) => {
      if (record.endpointProblem) this.#endpointProblems.set(id, record.endpointProblem);
      if (record.enforced) this.#flags.set(id, record.enforcedAt);
      return { ...workloadSpec(record), enforced: this.#isEnforced(id) };
    });
    this.newPods.workloadChanged(known, workload);
    const wasUnflagged = !isNew && known?.enforced === false;
    if (wasUnflagged && workload?.enforced !== false) this.#unflaggedUntil.set(id, stored.sequence);
    if (workload === undefined) {
      this.#workloads.delete(id);
      return { kind: "removal", id };
    }
    this.#workloads.set(id, workload);
    return { kind: "workload", workload };
  }
}
