import { packetCidr } from "@ringwall/addresses";
import { fleetAddresses } from "@ringwall/policy";
import { copyString } from "@ringwall/streams";
import { readBridgeAddresses, type WorkloadRecord } from "@ringwall/wire";

/** Maximum number of ended assignments, at 160 to 320 bytes each. The oldest are forgotten first. */
export const MAX_ENDED_ASSIGNMENTS = 200_000;

/** Allowance for a workload that opens connections before its registration is stored. */
export const REGISTRATION_GRACE_S = 300;

/** Used instead of a host's id to mean every host that has an IP route to the guest. */
const ROUTED = "*";

const NO_HOLDERS: readonly string[] = [];

/** A period in which one workload had an address. */
interface Assignment {
  readonly id: string;
  readonly route: string;
  /** Start of the period, in Unix seconds. */
  readonly sinceS: number;
  /** End of the period, in Unix seconds. Infinity while the workload still has the address. */
  endS: number;
  /** `sinceS`, backdated by `REGISTRATION_GRACE_S` but not into a previous holder's period. */
  earliestS: number;
  /** Up to this time, a forgotten holder may have had the address too. */
  forgottenS: number;
  /** The assignment that ended next, of any address. */
  nextEnded: Assignment | undefined;
}

/** The workload that recorded a flow, as far as it decides what an address means. */
export interface Observer {
  /** The id of the host on which it runs, or its own. */
  readonly site: string;
  readonly isOutbound: boolean;
}

/** The workloads that had an address during a period. */
export interface Holders {
  readonly ids: readonly string[];
  /** False if the holder at the start of the period is unknown, or one has been forgotten. */
  readonly isSure: boolean;
}

/**
 * History of which workload had which address, from the REGISTRY records that this instance read.
 * An address that means something else on each host is kept under a key with its host's id.
 */
export class AddressHistory {
  readonly #assignments = new Map<string, Assignment[]>();
  readonly #routes = new Map<string, readonly string[]>();
  readonly #limit: number;
  /** The ended assignments, as a queue linked by `nextEnded`. */
  #firstEnded: Assignment | undefined;
  #lastEnded: Assignment | undefined;
  #endedCount = 0;
  /** The latest end of a forgotten assignment. */
  #forgottenS = 0;

  constructor(limit: number = MAX_ENDED_ASSIGNMENTS) {
    this.#limit = limit;
  }

  /**
   * Records a workload's addresses as of `nowS`. An undefined `record` means that it was removed.
   */
  record(id: string, record: WorkloadRecord | undefined, nowS: number): void {
    const before = this.#routes.get(id) ?? [];
    const routes = record === undefined ? [] : [...new Set(keysOf(id, record))];
    for (const route of before) if (!routes.includes(route)) this.#end(route, id, nowS);
    for (const route of routes) if (!before.includes(route)) this.#begin(route, id, nowS);
    if (record === undefined) this.#routes.delete(id);
    else this.#routes.set(id, routes);
    while (this.#firstEnded && this.#endedCount > this.#limit) this.#forget(this.#firstEnded);
  }

  /** Forgets the assignments that ended before a time. */
  forgetBefore(timeS: number): void {
    while (this.#firstEnded && this.#firstEnded.endS < timeS) this.#forget(this.#firstEnded);
  }

  /** Clears the history before REGISTRY is re-read. */
  clear(): void {
    this.#assignments.clear();
    this.#routes.clear();
    this.#firstEnded = undefined;
    this.#lastEnded = undefined;
    this.#endedCount = 0;
    this.#forgottenS = 0;
  }

  /** Returns an address's holders since `sinceS` if it has changed hands. Nearly always empty. */
  holdersIfReassigned(address: string, sinceS: number, observer?: Observer): readonly string[] {
    const route = this.#keyFor(address, sinceS, Number.MAX_SAFE_INTEGER, observer);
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
  holders(route: string, fromS: number, toS: number, observer?: Observer): Holders {
    const holdings = this.#between(this.#keyFor(route, fromS, toS, observer), fromS, toS);
    const ids = [...new Set(holdings.map(({ id }) => id))];
    const isSure = holdings.some((each) => each.earliestS <= fromS && each.forgottenS < fromS);
    return { ids, isSure };
  }

  #between(key: string, fromS: number, toS: number): readonly Assignment[] {
    const all = this.#assignments.get(key) ?? [];
    return all.filter(({ earliestS, endS }) => earliestS <= toS && endS >= fromS);
  }

  /** The observer's own host comes first. Another host's local address can only be a destination. */
  #keyFor(route: string, fromS: number, toS: number, observer: Observer | undefined): string {
    if (observer === undefined) return route;
    const keys = [
      siteKey(route, observer.site),
      route,
      ...(observer.isOutbound ? [siteKey(route, ROUTED)] : []),
    ];
    return keys.find((key) => this.#between(key, fromS, toS).length > 0) ?? route;
  }

  #begin(route: string, id: string, nowS: number): void {
    const holdings = this.#assignments.get(route) ?? [];
    let earliestS = nowS - REGISTRATION_GRACE_S;
    for (const { endS } of holdings) if (endS <= nowS) earliestS = Math.max(earliestS, endS);
    const assignment: Assignment = {
      id: copyString(id),
      route: holdings[0]?.route ?? copyString(route),
      sinceS: nowS,
      endS: Infinity,
      earliestS,
      forgottenS: this.#forgottenS,
      nextEnded: undefined,
    };
    // Unlike a spread, `concat` leaves no spare capacity.
    this.#assignments.set(assignment.route, holdings.concat(assignment));
  }

  #end(route: string, id: string, nowS: number): void {
    const holdings = this.#assignments.get(route) ?? [];
    const ended = holdings.find((each) => each.id === id && each.endS === Infinity);
    if (ended === undefined) return;
    // The next holder's record can precede this one within the same second.
    for (const next of holdings.slice(holdings.indexOf(ended) + 1))
      if (next.sinceS >= nowS) next.earliestS = Math.max(next.earliestS, nowS);
    ended.endS = nowS;
    if (this.#lastEnded === undefined) this.#firstEnded = ended;
    else this.#lastEnded.nextEnded = ended;
    this.#lastEnded = ended;
    this.#endedCount += 1;
  }

  /** Removes the head of the queue. */
  #forget(first: Assignment): void {
    const { route, endS, nextEnded } = first;
    this.#firstEnded = nextEnded;
    if (nextEnded === undefined) this.#lastEnded = undefined;
    this.#endedCount -= 1;
    this.#forgottenS = Math.max(this.#forgottenS, endS);
    const holdings = this.#assignments.get(route) ?? [];
    holdings.splice(holdings.indexOf(first), 1);
    for (const holding of holdings) holding.forgottenS = Math.max(holding.forgottenS, endS);
    if (holdings.length === 0) this.#assignments.delete(route);
  }
}

function keysOf(id: string, record: WorkloadRecord): string[] {
  const { host, addresses, localAddresses, container, attributes } = record;
  const bridges = readBridgeAddresses(attributes);
  return addresses.flatMap((address) => {
    const route = packetCidr(address);
    if (bridges.includes(address))
      return [...(fleetAddresses(record).includes(address) ? [route] : []), siteKey(route, id)];
    if (!localAddresses.includes(address)) return route;
    return (container === undefined ? [host, ROUTED] : [host]).map((site) => siteKey(route, site));
  });
}

function siteKey(route: string, site: string): string {
  return `${route} ${site}`;
}
