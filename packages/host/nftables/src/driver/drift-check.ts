import type { Semaphore } from "@ringwall/basics";
import { decodeTable, type RawTable } from "../netlink/raw-table.ts";
import { comparedSets, findStructureDifferences } from "../table/compare.ts";
import { forEachYielding } from "../table/for-each-yielding.ts";
import type { LiveTable } from "../table/live-table.ts";
import { setNames, type Table } from "../table/table.ts";
import type { ListingSchedule } from "./listing-schedule.ts";
import type { NftLister } from "./nftables-lister.ts";
import type { Revision } from "./nftables-monitor.ts";
import type { ReferenceListing } from "./reference-listing.ts";

/** The number of sets that are read again in one step, while updates wait. */
const SETS_PER_STEP = 16;

type Members = LiveTable["members"];

/** What a driver has put in the kernel. Each load makes a new object. */
export interface LoadedTable<Model extends Table = Table> {
  readonly table: Model;
  readonly reference: ReferenceListing;
  /** Stays the same while loads change only elements. */
  readonly structure: symbol;
}

/** The result of a drift check, for the repair that follows it. */
export interface DriftFindings {
  /** One message per difference. */
  readonly differences: readonly string[];
  /** The elements of the sets, if the check has listed them. */
  readonly members?: Members | undefined;
  /** Why the table could not be listed. */
  readonly error?: Error;
}

export interface DriftCheckDeps {
  readonly lister: Pick<NftLister, "dumpStructure" | "dumpSets">;
  readonly schedule: ListingSchedule;
  /** Each load holds this mutex. */
  readonly mutex: Semaphore;
  /** Undefined if the kernel's state is not known. The next load then replaces the table. */
  loaded(): LoadedTable | undefined;
  revision(): Promise<Revision | undefined>;
}

const NOTHING_FOUND: DriftFindings = { differences: [] };

/**
 * Compares a table with its model while the driver goes on updating both. Checks must not overlap.
 *
 * A check reads without the mutex. If an update may have disturbed a part, the check reads that part
 * once more with the mutex held. So an update waits for one such step at most, and no series of
 * updates can keep a check from ending. Every difference comes from a reading that no update
 * overlapped, and is a difference from the model of that moment.
 *
 * For example, if a peer is replaced during a check, the check reads that peer's set twice, and the
 * rules and all other sets once.
 */
export class DriftCheck {
  readonly #deps: DriftCheckDeps;

  constructor(deps: DriftCheckDeps) {
    this.#deps = deps;
  }

  async run(): Promise<DriftFindings> {
    const { schedule, revision } = this.#deps;
    const isDue = await this.#readUndisturbed({
      versionOf: (loaded) => loaded,
      read: revision,
      take: (current) => schedule.beginCheck(current),
    });
    if (!isDue) return NOTHING_FOUND;
    let findings: DriftFindings | undefined;
    try {
      findings = await this.#compare();
      return findings;
    } finally {
      if (findings?.differences.length !== 0) schedule.reset();
    }
  }

  async #compare(): Promise<DriftFindings> {
    const { lister } = this.#deps;
    const structure = await this.#readUndisturbed({
      versionOf: (loaded) => loaded.structure,
      read: (earlier?: RawTable) => lister.dumpStructure(earlier),
      take: (raw, { table, reference }) => {
        const live = Promise.resolve(raw && decodeTable(raw));
        const listing = live.then((listed) => listed && { ruleset: table, frame: listed.frame });
        return { table, raw, live, reference: reference.offer(listing.catch(() => undefined)) };
      },
    });
    if (structure === undefined) return NOTHING_FOUND;
    const { table, raw } = structure;
    const [live, reference] = await Promise.all([structure.live, structure.reference]);
    const differences = findStructureDifferences(table, reference?.frame, live);
    if (raw === undefined) return { differences };
    const members = await lister.dumpSets(raw, setNames(table));
    const suspects = await this.#findSuspects(table, members);
    return { differences: [...differences, ...(await this.#confirm(raw, suspects))], members };
  }

  /**
   * Returns the sets that differ from the model of before their listing, or from the current one.
   * That includes each set that an update has changed, whose dump may have skipped a foreign element.
   */
  async #findSuspects(before: Table, members: Members): Promise<string[]> {
    const { mutex, loaded } = this.#deps;
    const current = await mutex.run(async () => loaded()?.table);
    const suspects = new Set<string>();
    for (const table of new Set([before, current ?? before])) {
      for (const name of (await compareSets(table, members)).keys()) suspects.add(name);
    }
    return [...suspects];
  }

  /** Reads the suspect sets again between updates. Stops at the first step that finds differences. */
  async #confirm(raw: RawTable, suspects: readonly string[]): Promise<string[]> {
    const { lister, mutex, loaded } = this.#deps;
    for (let at = 0; at < suspects.length; at += SETS_PER_STEP) {
      const names = suspects.slice(at, at + SETS_PER_STEP);
      const { table, members } = await mutex.run(async () => ({
        table: loaded()?.table,
        members: await lister.dumpSets(raw, names),
      }));
      const differences = table && (await compareSets(table, members));
      if (differences?.size) return [...differences.values()];
    }
    return [];
  }

  /** Runs a step. Returns undefined if no table is loaded. */
  async #readUndisturbed<Reading, Result>(
    step: Step<Reading, Result>,
  ): Promise<Result | undefined> {
    const { mutex, loaded } = this.#deps;
    const before = await mutex.run(async () => loaded());
    if (before === undefined) return undefined;
    const first = step.read();
    const earlier = await first.catch(() => undefined);
    return mutex.run(async () => {
      const current = loaded();
      if (current === undefined) return undefined;
      const isUndisturbed = step.versionOf(current) === step.versionOf(before);
      return step.take(await (isUndisturbed ? first : step.read(earlier)), current);
    });
  }
}

/** A reading of the kernel that no update may overlap. */
interface Step<Reading, Result> {
  /** Returns a value that changes with each load that could disturb the reading. */
  versionOf(loaded: LoadedTable): unknown;
  /** `earlier` is the result of an attempt that was disturbed. */
  read(earlier?: Reading): Promise<Reading>;
  /** Runs before the next load. */
  take(reading: Reading, loaded: LoadedTable): Result;
}

/** Returns a message for each set that is in `members` and differs from the model, by name. */
async function compareSets(table: Table, members: Members): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  await forEachYielding(comparedSets(table), ({ name, findDifference }) => {
    const listed = members.get(name);
    const difference = listed && findDifference(listed);
    if (difference !== undefined) found.set(name, difference);
  });
  return found;
}
