import { listWorkloads } from "../fleet/registry.ts";
import type { Operator } from "../operator.ts";
import { findLacking, type NamedDocuments } from "./find-lacking.ts";
import { type Laggard, listLaggards } from "./laggards.ts";
import type { Lack, Sorted } from "./triage.ts";

/**
 * Follows which workloads lack the documents that a command names, although earlier commits wrote them.
 * Only the laggards of the first call count, so workloads that come and go cannot prolong a wait.
 *
 * A command that commits nothing is a check, so it is *strict* about workloads that say nothing. One
 * that commits is not, or a laptop that is off would fail every change that does not affect it:
 *
 * | the workload | counts if strict | counts otherwise |
 * |---|---|---|
 * | is offline with its latest policy | if the documents concern it | no |
 * | has never had an agent, or has the file backend | if the documents concern it | no |
 * | has had one, whose last report is lost | always | if the documents concern it |
 */
export class DocumentsWatch {
  readonly #operator: Operator;
  readonly #documents: NamedDocuments;
  readonly #isStrict: boolean;
  /** The workloads that have lagged at every call. Undefined before the first. */
  #suspects: ReadonlySet<string> | undefined;
  #isNarrowed = false;

  constructor(operator: Operator, documents: NamedDocuments, isStrict: boolean) {
    this.#operator = operator;
    this.#documents = documents;
    this.#isStrict = isStrict;
  }

  /**
   * Returns the workloads that may lack the documents. Telling which really do takes a rendering of the
   * fleet. With `isPatient` that waits for a later call, if a workload is about to catch up.
   */
  async lacking(
    isPatient: boolean,
    sort: (lacks: readonly Lack[]) => Promise<Sorted>,
  ): Promise<Sorted> {
    const listed = await listLaggards(this.#operator, this.#isStrict);
    const suspects = listed.filter(({ workload }) => this.#suspects?.has(workload) ?? true);
    const sorted = await sort(suspects);
    // Only a check spends a rendering on workloads that can at most cause a warning.
    const unenforced = this.#isStrict ? sorted.unenforced : [];
    const counted = new Set([...sorted.pending, ...unenforced].map(({ workload }) => workload));
    let laggards = suspects.filter(({ workload }) => counted.has(workload));
    const mayCatchUp = isPatient && laggards.some(({ reason }) => reason === "behind");
    if (!this.#isNarrowed && !mayCatchUp) {
      laggards = await this.#narrow(laggards);
      this.#isNarrowed = true;
    }
    const left = new Set(laggards.map(({ workload }) => workload));
    this.#suspects = left;
    const isLeft = ({ workload }: Lack) => left.has(workload);
    return { pending: sorted.pending.filter(isLeft), unenforced: unenforced.filter(isLeft) };
  }

  async #narrow(laggards: readonly Laggard[]): Promise<Laggard[]> {
    const lacking = await findLacking(this.#operator, laggards, this.#documents);
    const isUnheard = ({ inputs, reason }: Laggard): boolean => !inputs && reason === "offline";
    const needsRecords = laggards.some(
      (each) => isUnheard(each) && lacking.has(each.workload) !== this.#isStrict,
    );
    const hadAgent = needsRecords ? await this.#listWithAgent() : new Set<string>();
    return laggards.filter((laggard) => {
      const [lacks, had] = [lacking.has(laggard.workload), hadAgent.has(laggard.workload)];
      if (!isUnheard(laggard)) return lacks;
      return this.#isStrict ? lacks || had : lacks && had;
    });
  }

  /** Returns the workloads whose own agent, or whose host's, has run. */
  async #listWithAgent(): Promise<ReadonlySet<string>> {
    const { workloads } = await listWorkloads(this.#operator);
    const agents = new Set(workloads.filter(({ leased }) => leased).map(({ id }) => id));
    return new Set(workloads.filter(({ id, host }) => agents.has(host || id)).map(({ id }) => id));
  }
}
