import { packetCidr } from "@ringwall/addresses";
import {
  type Configuration,
  findQuarantines,
  hasQuarantineLabels,
  hasStandardRulesets,
  Isolation,
  type Quarantine,
  type WorkloadSpec,
} from "@ringwall/policy";
import { SetMultimap } from "../store/set-multimap.ts";

/** A new isolation, with the workload ids and host prefixes that enter or leave it. */
interface IsolationChange {
  readonly next: Isolation;
  readonly ids: readonly string[];
  readonly addresses: readonly string[];
}

/** Tracks what quarantines cut off, and whose endpoints depend on another workload's quarantine. */
export class Quarantines {
  /** The isolation that the peer sets and endpoint buckets reflect. The fleet replaces it. */
  isolation: Isolation = Isolation.NONE;
  /** Also true for rulesets that are merely named like a quarantine's. */
  hasRulesets = false;
  #quarantines: readonly Quarantine[] = [];
  #isStale = false;
  /** Serving workloads by their host's id, and by the host prefix of each address in their rows. */
  readonly #dependents = new SetMultimap<string, number>();

  /** Reads the quarantines again if one of the `edited` parts of the configuration concerns them. */
  configure(configuration: Configuration, edited: readonly Configuration[]): void {
    const isConcerned = ({ rulesets, inventory }: Configuration) =>
      rulesets.some(({ name }) => name.startsWith("quarantine.")) ||
      inventory.some(hasQuarantineLabels);
    if (!edited.some(isConcerned)) return;
    const found = findQuarantines(configuration);
    this.hasRulesets = found.length > 0;
    this.#quarantines = found.filter(hasStandardRulesets);
    this.#isStale = true;
  }

  /** Adds a workload to the index, or deletes it. */
  track(workload: number, { id, host, rows }: WorkloadSpec, action: "add" | "delete"): void {
    if (this.isolation.workloads.has(id)) this.#isStale = true;
    if (host !== undefined && rows.length > 0) this.#dependents[action](host, workload);
    for (const { address } of rows) {
      if (address) this.#dependents[action](packetCidr(address), workload);
    }
  }

  /** Returns the serving guests of a host id, or the workloads with a row at a host prefix. */
  dependentsOf(key: string): ReadonlySet<number> {
    return this.#dependents.of(key);
  }

  /** Returns the next isolation if a quarantine or a quarantined workload has changed. */
  takeChange(specOf: (id: string) => WorkloadSpec | undefined): IsolationChange | undefined {
    if (!this.#isStale) return undefined;
    this.#isStale = false;
    const next = new Isolation(this.#quarantines, specOf);
    return {
      next,
      ids: symmetricDifference(this.isolation.workloads, next.workloads),
      addresses: symmetricDifference(this.isolation.addresses, next.addresses),
    };
  }
}

function symmetricDifference(a: ReadonlySet<string>, b: ReadonlySet<string>): string[] {
  return [...a, ...b].filter((each) => a.has(each) !== b.has(each));
}
