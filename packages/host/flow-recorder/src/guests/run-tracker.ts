import { addressBits, containsCidr, normalizeCidr } from "@ringwall/addresses";
import { sinceOf } from "../tables/recording-layout.ts";
import type { BoundGuest, BoundGuests } from "./bound-guests.ts";
import type { GuestLedger } from "./guest-ledger.ts";
import { GuestRun } from "./guest-run.ts";

/** How long a guest may have used its address before a source without start events reported it. */
const LATE_BINDING_S = 30;

/** Begins and ends runs as guests get and lose their addresses. */
export class RunTracker {
  readonly #ledger: GuestLedger;
  readonly #boot: string;
  /** The prefixes that the kernel records, and the Unix second since which it has recorded each. */
  #recorded: ReadonlyMap<string, number> = new Map();
  /** Those of the prefixes that are not single addresses. */
  #recordedNetworks: readonly string[] = [];
  /** The guests of the last update, if each of them had a run afterwards. */
  #tracked: readonly BoundGuest[] | undefined;

  constructor(ledger: GuestLedger, boot: string) {
    this.#ledger = ledger;
    this.#boot = boot;
  }

  /**
   * Returns the prefixes that the kernel must record. Whole networks are among them, so that a new
   * guest is recorded from its first packet without a change to the table.
   */
  prefixes({ guests, networks }: BoundGuests): readonly string[] {
    const addresses = guests.flatMap((guest) => guest.addresses);
    const outside = addresses.filter((each) => !networks.some((net) => containsCidr(net, each)));
    return [...networks, ...outside.map(normalizeCidr)].sort();
  }

  /** Notes that the kernel has recorded `prefixes` since `sinceS` at the latest. */
  setRecorded(prefixes: readonly string[], sinceS: number): void {
    this.#recorded = new Map(prefixes.map((each) => [each, this.#recorded.get(each) ?? sinceS]));
    this.#recordedNetworks = prefixes.filter((each) => !isSingleAddress(each));
  }

  /**
   * Ends the runs of guests that have gone, and begins runs for new guests whose addresses the kernel
   * records. Returns true if a guest has come or gone.
   */
  update(guests: readonly BoundGuest[], nowS: number): boolean {
    if (guests === this.#tracked) return false;
    const ledger = this.#ledger;
    const fresh = new Map(guests.map((guest) => [keyOf(guest), guest]));
    let hasEnded = false;
    for (const run of ledger.runs) {
      if (run.endS !== undefined) continue;
      if (fresh.delete(keyOf(run.identity))) run.lastSeenS = undefined;
      else {
        run.endS = Math.max(nowS, run.identity.sinceS);
        hasEnded = true;
      }
    }
    const begun = [...fresh.values()].flatMap((guest) => this.#begin(guest, nowS) ?? []);
    if (begun.length > 0) ledger.runs = [...ledger.runs, ...begun];
    this.#tracked = begun.length === fresh.size ? guests : undefined;
    return hasEnded || fresh.size > 0;
  }

  #begin(guest: BoundGuest, nowS: number): GuestRun | undefined {
    const { last, runs } = this.#ledger;
    if (last === undefined) return undefined;
    const { workload, instance, startedMs, heldSinceMs } = guest;
    const addresses = [...guest.addresses].sort();
    const recordedS = Math.max(...addresses.map((each) => this.#recordedSince(each)));
    if (!Number.isFinite(recordedS)) return undefined;
    const hasTraffic = (matches: (lastS: number) => boolean) =>
      addresses.some((each) => this.#ledger.hasTraffic(each, matches));
    const knownS = Math.max(recordedS, sinceOf(last.table));
    const startedS = Math.floor((startedMs ?? 0) / 1000);
    // A reading may have come between a guest's start and its binding, and taken some of its traffic.
    const wasMissed = startedS < last.readS && hasTraffic((lastS) => lastS >= startedS - 1);
    const isFromStart = startedS >= knownS && !wasMissed;
    const earlier = runs.filter(({ identity }) => identity.workload === workload);
    // A short job makes its calls before it is bound.
    const heldS = Math.min(nowS, Math.floor((heldSinceMs ?? Number.POSITIVE_INFINITY) / 1000));
    const sinceS = Math.max(
      isFromStart ? startedS : Math.max(heldS, knownS, last.readS),
      // The start identifies the run.
      ...earlier.map(({ identity }) => identity.sinceS + 1),
    );
    // When an agent sees an address change hands, it deletes the address's connections.
    const mayInherit =
      startedMs === undefined && hasTraffic((lastS) => lastS < sinceS - LATE_BINDING_S);
    const identity = { workload, instance, addresses, sinceS, isFromStart, mayInherit };
    return GuestRun.begin(identity, last.table, this.#boot);
  }

  /** Returns since when the kernel has recorded an address, or Infinity if it does not. */
  #recordedSince(address: string): number {
    // Without known networks there is a prefix for each guest, so only networks are searched.
    const times = this.#recordedNetworks.flatMap((prefix) =>
      containsCidr(prefix, address) ? (this.#recorded.get(prefix) ?? []) : [],
    );
    return Math.min(
      this.#recorded.get(normalizeCidr(address)) ?? Number.POSITIVE_INFINITY,
      ...times,
    );
  }
}

function keyOf({ workload, instance, addresses }: BoundGuest): string {
  return [workload, instance, ...[...addresses].sort()].join(" ");
}

function isSingleAddress(prefix: string): boolean {
  return prefix.endsWith(`/${addressBits(prefix)}`);
}
