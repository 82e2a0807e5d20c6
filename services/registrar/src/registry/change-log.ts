import { firstIndex } from "@ringwall/basics";
import type { WorkloadRecord } from "@ringwall/wire";

/** The record fields that filters use. */
export type Filterable = Pick<WorkloadRecord, "id" | "labels" | "rows">;

/**
 * The log keeps one recent change for each workload of the fleet, within these limits, and twice as
 * many removals. A snapshot is cheaper for a reader that has missed more.
 */
const MIN_CHANGES_KEPT = 5_000;
const MAX_CHANGES_KEPT = 50_000;

/** One change of a workload. */
export interface LoggedChange {
  readonly id: string;
  readonly sequence: number;
  /** True if the change removed the workload. */
  readonly removes: boolean;
  /** The filterable fields before the change, or undefined if the workload did not exist. */
  readonly former: Filterable | undefined;
}

/**
 * A compacted log of workload changes in revision order. It lets a reader catch up from a known
 * revision without a full scan. Compaction keeps each workload's latest change and eventually drops
 * older ones. Changes at or below the floor may be missing.
 */
export class ChangeLog {
  /** Returns whether a change is its workload's latest. */
  readonly isLatest: (change: LoggedChange) => boolean;
  readonly #fleetSize: () => number;
  #changes: LoggedChange[] = [];
  #floor = 0;
  #wholeFrom = 0;
  #compactAt = 2 * MIN_CHANGES_KEPT;

  constructor(isLatest: (change: LoggedChange) => boolean, fleetSize: () => number) {
    this.#fleetSize = fleetSize;
    this.isLatest = isLatest;
  }

  /** The revision after which the log is complete, including superseded changes. */
  get wholeFrom(): number {
    return this.#wholeFrom;
  }

  /** Appends a change. Ignores one that is older than the last, as happens on a re-read. */
  push(change: LoggedChange): void {
    if (change.sequence < (this.#changes.at(-1)?.sequence ?? 0)) return;
    this.#changes.push(change);
    if (this.#changes.length >= this.#compactAt) this.#compact();
  }

  /**
   * Records that removals at or below `floor`, and superseded changes up to `wholeFrom`, may be
   * missing.
   */
  raise(floor: number, wholeFrom: number): void {
    this.#floor = Math.max(this.#floor, floor);
    this.#wholeFrom = Math.max(this.#wholeFrom, wholeFrom);
  }

  /** Changes after `revision`, oldest first. Undefined below the floor. */
  since(revision: number): readonly LoggedChange[] | undefined {
    if (revision < this.#floor) return undefined;
    return this.#changes.slice(firstIndex(this.#changes, ({ sequence }) => sequence > revision));
  }

  clear(): void {
    this.#changes = [];
    this.#floor = 0;
    this.#wholeFrom = 0;
  }

  #compact(): void {
    const limit = Math.min(Math.max(this.#fleetSize(), MIN_CHANGES_KEPT), MAX_CHANGES_KEPT);
    const whole = this.#changes.length - limit;
    const kept = this.#changes.filter((each, index) => index >= whole || this.isLatest(each));
    let excess = kept.filter(({ removes }) => removes).length - 2 * limit;
    let floor = 0;
    this.raise(0, this.#changes[whole - 1]?.sequence ?? 0);
    this.#changes = kept.filter(({ removes, sequence }) => {
      if (!removes || excess <= 0) return true;
      excess -= 1;
      floor = sequence;
      return false;
    });
    this.raise(floor, 0);
    this.#compactAt = this.#changes.length + limit;
  }
}
