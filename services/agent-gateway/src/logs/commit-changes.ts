import type { VersionChange, VersionLog } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";

/** Maximum number of commit ranges that are tracked. */
const COMMITS_KEPT = 256;

/** Maximum number of workload entries over all ranges. The newest range is always kept. */
const WORKLOADS_KEPT = 500_000;

/** The version changes caused by the commits in the sequence range (`after`, `upTo`]. */
interface CommitRange {
  readonly after: bigint;
  readonly upTo: bigint;
  /** Each changed workload's new version. */
  readonly versions: Map<string, number>;
}

/** Tracks which workloads the recent commits changed, according to VERSIONS. */
export class CommitChanges {
  #ranges: CommitRange[] = [];
  #generation = 0n;
  /** The changes of commits up to and including this sequence are unknown. */
  #forgotten = 0n;

  /** Returns the versions that a commit produced, by workload, or undefined if it is too old. */
  of(sequence: bigint): ReadonlyMap<string, number> | undefined {
    if (sequence <= this.#forgotten) return undefined;
    const taken = this.#ranges.find(({ after, upTo }) => after < sequence && sequence <= upTo);
    return taken?.versions ?? NO_CHANGES;
  }

  /** Resets the tracker. The changes of all commits up to `inputs` become unknown. */
  reset(inputs: Inputs | undefined): void {
    this.#ranges = [];
    this.#generation = inputs?.generation ?? 0n;
    this.#forgotten = inputs?.configSequence ?? 0n;
  }

  /**
   * Attributes a record's advances to the commits after the `former` batch. If there are no such commits, a
   * registry change caused them and they are ignored. A late advance belongs to all that it has waited for.
   */
  record(
    former: Inputs | undefined,
    { inputs, waiting }: Pick<VersionLog, "inputs" | "waiting">,
    { advances, late }: Pick<VersionChange, "advances" | "late">,
  ): void {
    if (inputs === undefined || advances.length + waiting.size === 0) return;
    if (inputs.generation !== this.#generation) {
      // Sequences are not comparable across generations: CONFIG may have been replaced.
      this.#ranges = [];
      this.#generation = inputs.generation;
      this.#forgotten = 0n;
    }
    const sequenceOf = (reached: Inputs | undefined) =>
      reached?.generation === inputs.generation ? reached.configSequence : 0n;
    const [after, upTo] = [sequenceOf(former), inputs.configSequence];
    if (upTo > after && this.#ranges.at(-1)?.upTo !== upTo)
      this.#ranges.push({ after, upTo, versions: new Map() });
    const newestFirst = this.#ranges.toReversed();
    for (const { workload, toVersion } of advances) {
      const since = late.has(workload) ? sequenceOf(late.get(workload)) : after;
      for (const range of newestFirst) {
        if (range.upTo <= since) break;
        if (range.upTo === upTo || !range.versions.has(workload))
          range.versions.set(workload, toVersion);
      }
    }
    this.#trim();
  }

  #trim(): void {
    let workloads = 0;
    for (const { versions } of this.#ranges) workloads += versions.size;
    while (
      this.#ranges.length > 1 &&
      (this.#ranges.length > COMMITS_KEPT || workloads > WORKLOADS_KEPT)
    ) {
      const oldest = this.#ranges.shift();
      workloads -= oldest?.versions.size ?? 0;
      this.#forgotten = oldest?.upTo ?? this.#forgotten;
    }
  }
}

const NO_CHANGES: ReadonlyMap<string, number> = new Map();
