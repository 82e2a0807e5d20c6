import { packetCidr } from "@ringwall/addresses";
import type { WorkloadRecord } from "@ringwall/wire";

/** How long address history is kept. Flows from a disconnected host can arrive this late. */
const RETENTION_S = 14 * 86_400;

/** Allowance for a workload that opens connections before its registration is stored. */
const REGISTRATION_GRACE_S = 300;

const NO_HOLDERS: readonly string[] = [];

/** A period in which one workload had an address. */
interface Assignment {
  readonly id: string;
  /** Start of the period, in Unix seconds. */
  readonly sinceS: number;
  /** End of the period, in Unix seconds. Infinity while the workload still has the address. */
  endS: number;
}

/** The workloads that had an address during a period. */
export interface Holders {
  readonly ids: readonly string[];
  /** False if the holder at the start of the period is unknown. */
  readonly isSure: boolean;
}

/**
 * History of which workload had which address, from the REGISTRY records that this instance read.
 */
export class AddressHistory {
  readonly #assignments = new Map<string, Assignment[]>();
  readonly #routes = new Map<string, readonly string[]>();

  /**
   * Records a workload's addresses as of `nowS`. An undefined `record` means that it was removed.
   */
  record(id: string, record: WorkloadRecord | undefined, nowS: number): void {
    const before = this.#routes.get(id) ?? [];
    const routes = [...new Set(record?.addresses.map(packetCidr) ?? [])];
    for (const route of before) if (!routes.includes(route)) this.#end(route, id, nowS);
    for (const route of routes) {
      if (before.includes(route)) continue;
      const holdings = this.#assignments.get(route) ?? [];
      const kept = holdings.filter(({ endS }) => endS > nowS - RETENTION_S);
      // Unlike a spread, `concat` leaves no spare capacity.
      this.#assignments.set(route, kept.concat({ id, sinceS: nowS, endS: Infinity }));
    }
    if (record === undefined) this.#routes.delete(id);
    else this.#routes.set(id, routes);
  }

  /** Clears the history before REGISTRY is re-read. */
  clear(): void {
    this.#assignments.clear();
    this.#routes.clear();
  }

  /** Returns an address's holders since `sinceS` if it has changed hands. Nearly always empty. */
  holdersIfReassigned(route: string, sinceS: number): readonly string[] {
    const holdings = this.#assignments.get(route);
    const last = holdings?.at(-1);
    if (
      holdings === undefined ||
      last === undefined ||
      last.sinceS < sinceS - REGISTRATION_GRACE_S
    ) {
      return NO_HOLDERS;
    }
    return this.holders(route, sinceS, Number.MAX_SAFE_INTEGER).ids;
  }

  /** Returns the holders of an address between two times, inclusive. */
  holders(route: string, fromS: number, toS: number): Holders {
    const all = this.#assignments.get(route) ?? [];
    const holdings = all
      .map((holding) => ({ ...holding, sinceS: earliest(holding, all) }))
      .filter(({ sinceS, endS }) => sinceS <= toS && endS >= fromS);
    const ids = [...new Set(holdings.map(({ id }) => id))];
    return { ids, isSure: holdings.some(({ sinceS }) => sinceS <= fromS) };
  }

  #end(route: string, id: string, nowS: number): void {
    for (const holding of this.#assignments.get(route) ?? []) {
      if (holding.id === id) holding.endS = Math.min(holding.endS, nowS);
    }
  }
}

/** Backdates the start of a holding by `REGISTRATION_GRACE_S`, but not into a previous holder's period. */
function earliest({ sinceS }: Assignment, all: readonly Assignment[]): number {
  const ends = all.flatMap(({ endS }) => (endS <= sinceS ? [endS] : []));
  return ends.reduce((a, b) => Math.max(a, b), sinceS - REGISTRATION_GRACE_S);
}
