import { DIRECTIONS, type Direction } from "@ringwall/nftables";
import { FlowGapKind } from "@ringwall/wire";
import { DAY_S } from "../journal/day-page.ts";
import {
  counterDelta,
  type FlowCounter,
  hasMissingEntries,
  type LastReading,
  type OpenFlow,
  RETENTION_DAYS,
} from "../journal/flow-journal.ts";
import { type FlowKey, type FlowTableEntry, formatFlowKey } from "../tables/parse-flow-table.ts";
import { attributeEntry } from "./attribute-entry.ts";
import type { OpenConnection } from "./guest-flow-table.ts";
import type { GuestRun } from "./guest-run.ts";
import {
  type AddressFlows,
  addressKey,
  type Excess,
  type GuestReading,
  LOST_KEY,
} from "./parse-guest-table.ts";

/** Maximum number of finished runs that wait to be stored. Beyond it, the oldest are dropped. */
const FINISHED_RUNS_LIMIT = 1000;

/** The kernel's counters for one guest address and direction at the last reading. */
export interface AddressCounters {
  readonly direction: Direction;
  readonly address: string;
  readonly counted: Map<string, FlowCounter>;
}

/** When a reading was taken, in Unix seconds. */
export interface ReadingTime {
  /** The reading is complete up to here. */
  readonly atS: number;
  /** When the listing ended. */
  readonly doneS: number;
  /** How far the clock was set forward since the last reading. */
  readonly aheadS: number;
}

/** What one reading adds to one direction of a run. */
class Share {
  readonly members: (FlowKey & { readonly packets: number; readonly lastS: number })[] = [];
  lost = 0;
  doubtful = 0;
}

/**
 * Divides successive readings of the guests' flow table among the runs that held each address. It
 * does no I/O. Traffic that cannot be attributed with certainty becomes a gap.
 */
export class GuestLedger {
  /** Oldest first. */
  runs: readonly GuestRun[] = [];
  /** The last reading, without counters. */
  last: LastReading | undefined;
  /** By `addressKey`. */
  counters: ReadonlyMap<string, AddressCounters> = new Map();
  /** The highest page id so far. All runs share the ids, so that an acknowledgement fits only one. */
  lastId = 0n;

  /**
   * Adds a reading. Returns false if entries were deleted from the table externally. The caller must
   * then recreate the table.
   */
  addReading(reading: GuestReading, time: ReadingTime, boot: string): boolean {
    const { table } = reading;
    const last = this.last?.table === table ? this.last : undefined;
    const before = last === undefined ? new Map<string, AddressCounters>() : this.counters;
    const runs = this.runs.filter(({ isFinished }) => !isFinished);
    const shares = new Map(
      runs.map((run) => [run, { inbound: new Share(), outbound: new Share() }]),
    );
    const holders = byAddress(runs);
    const counters = new Map<string, AddressCounters>();
    for (const [key, flows] of reading.addresses) {
      const { direction, address } = flows;
      const counted = divide(flows, before.get(key), time, holders.get(address) ?? [], (run) => {
        return shares.get(run)?.[direction] ?? new Share();
      });
      counters.set(key, { direction, address, counted });
    }
    const isWhole = ![...before].some(([key, { counted }]) =>
      hasMissingEntries(counted, counters.get(key)?.counted ?? new Map(), time.atS),
    );
    const increase = (field: "lost" | "lostAnswers") =>
      counterIncrease(last?.[field] ?? 0, reading[field]);
    const common = { lost: increase("lost"), lostAnswers: increase("lostAnswers"), isWhole };
    for (const [run, share] of shares) {
      for (const each of DIRECTIONS)
        addShare(run, each, share[each], { ...reading, ...common }, time);
      run.isNew = false;
      // Times are rounded down, so packets can still arrive during the second `endS`.
      run.isFinished = run.endS !== undefined && time.atS > run.endS;
    }
    const { lost, lostAnswers } = reading;
    this.last = { table, boot, readS: time.atS, lost, lostAnswers, counted: new Map() };
    this.counters = counters;
    const finished = this.runs.filter(({ isFinished }) => isFinished);
    const expired = finished.filter(({ endS = 0 }) => endS < time.atS - RETENTION_DAYS * DAY_S);
    const dropped = new Set([...finished.slice(0, -FINISHED_RUNS_LIMIT), ...expired]);
    this.runs = this.runs.filter((run) => !dropped.has(run));
    return isWhole;
  }

  /** Forgets evicted entries. Connections that they counted since the last reading are lost. */
  recordEviction({ direction, address, entries }: Excess, nowS: number): void {
    const { counted } = this.counters.get(addressKey(direction, address)) ?? {};
    for (const entry of entries) counted?.delete(formatFlowKey(entry));
    const gap = { kind: FlowGapKind.SET_FULL, fromS: this.last?.readS ?? nowS, toS: nowS };
    for (const run of byAddress(this.runs).get(address) ?? []) {
      if (!run.isFinished) run.journals[direction].addGap(gap);
    }
  }

  /** True if the kernel has counted a flow of an address whose last time satisfies `matches`. */
  hasTraffic(address: string, matches: (lastS: number) => boolean): boolean {
    return DIRECTIONS.some((direction) => {
      const { counted } = this.counters.get(addressKey(direction, address)) ?? {};
      return [...(counted?.values() ?? [])].some(({ lastS }) => matches(lastS));
    });
  }
}

/**
 * Records the open connections of runs that had their addresses when conntrack was listed. The
 * runs must have a later reading, so that they know every connection that they started.
 */
export function recordOpenConnections(
  runs: readonly GuestRun[],
  connections: readonly OpenConnection[],
  nowS: number,
): void {
  const holders = byAddress(runs);
  const open = new Map<GuestRun, Record<Direction, Map<string, OpenFlow>>>(
    runs.map((run) => [run, { inbound: new Map(), outbound: new Map() }]),
  );
  for (const { direction, address, exact, aggregated } of connections) {
    for (const run of holders.get(address) ?? []) {
      const known = [exact, aggregated].find((key) => hasFlow(run, direction, key));
      if (known === undefined && run.identity.mayInherit) {
        run.journals[direction].addGap({
          kind: FlowGapKind.ADDRESS_REUSED,
          fromS: nowS - 1,
          toS: nowS,
        });
        continue;
      }
      const key = known ?? (direction === "outbound" ? exact : aggregated);
      const flows = open.get(run)?.[direction];
      const text = formatFlowKey(key);
      flows?.set(text, { ...key, count: (flows.get(text)?.count ?? 0) + 1 });
    }
  }
  for (const [{ journals }, flows] of open) {
    for (const each of DIRECTIONS) journals[each].recordOpenFlows([...flows[each].values()], nowS);
  }
}

/** Adds an address's increases to its holders' shares, and returns its counters. */
function divide(
  { direction, entries }: AddressFlows,
  before: AddressCounters | undefined,
  { atS, doneS }: ReadingTime,
  holders: readonly GuestRun[],
  shareOf: (run: GuestRun) => Share,
): Map<string, FlowCounter> {
  const counted = new Map<string, FlowCounter>();
  for (const [text, { packets: total, idleS, ...key }] of entries) {
    const lastS = atS - idleS;
    counted.set(text, { key, packets: total, lastS });
    const packets = counterDelta(before?.counted.get(text), total, lastS);
    if (packets === 0) continue;
    // The kernel reports whole seconds, relative to some moment during the listing.
    const increase = { packets, earliestS: lastS - 1, latestS: doneS - idleS + 1 };
    const { owner, doubtful } = attributeEntry(increase, holders);
    if (key.length === LOST_KEY.length) {
      for (const run of owner ? [owner, ...doubtful] : doubtful) shareOf(run).lost += packets;
      continue;
    }
    if (owner !== undefined) {
      shareOf(owner).members.push({ ...key, packets: doubtful.length > 0 ? 1 : packets, lastS });
    }
    // Clients keep calling a guest that has gone. If it already has the flow, only a count is in doubt.
    for (const run of doubtful) if (!hasFlow(run, direction, key)) shareOf(run).doubtful += packets;
  }
  return counted;
}

/** `reading` has the increases of its `lost` counters. */
function addShare(
  run: GuestRun,
  direction: Direction,
  share: Share,
  reading: GuestReading & { readonly isWhole: boolean },
  { atS, aheadS }: ReadingTime,
): void {
  const { sinceS, addresses } = run.identity;
  const journal = run.journals[direction];
  const fromS = journal.last?.readS ?? sinceS;
  // A run may have begun during the listing.
  const toS = Math.min(
    run.isNew ? Math.max(atS, sinceS) : atS,
    run.endS ?? Number.POSITIVE_INFINITY,
  );
  const members = share.members.map(
    ({ lastS, ...flow }): FlowTableEntry => ({ ...flow, idleS: Math.max(0, toS - lastS) }),
  );
  const answered = new Map<string, number>();
  for (const address of addresses) {
    const flows = reading.addresses.get(addressKey(direction, address));
    for (const [key, idleS] of flows?.answered ?? []) answered.set(key, idleS - (atS - toS));
  }
  const { table, lost, lostAnswers } = reading;
  journal.addChanges(
    { table, members, answered, lost: lost + share.lost, lostAnswers },
    toS,
    aheadS,
  );
  const period = { fromS: Math.min(fromS, toS), toS };
  if (share.doubtful > 0) journal.addGap({ kind: FlowGapKind.ADDRESS_REUSED, ...period });
  if (!reading.isWhole) journal.addGap({ kind: FlowGapKind.TABLE_REMOVED, ...period });
}

function hasFlow({ journals }: GuestRun, direction: Direction, key: FlowKey): boolean {
  const text = formatFlowKey(key);
  return journals[direction].pages.some(({ flows }) => flows.has(text));
}

function counterIncrease(before: number, now: number): number {
  return now >= before ? now - before : now;
}

function byAddress(runs: readonly GuestRun[]): ReadonlyMap<string, readonly GuestRun[]> {
  const holders = new Map<string, GuestRun[]>();
  for (const run of runs) {
    for (const each of run.identity.addresses)
      holders.set(each, [...(holders.get(each) ?? []), run]);
  }
  return holders;
}
