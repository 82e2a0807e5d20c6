import type { Inputs } from "@ringwall/wire";

/** Maximum number of commit ranges that are tracked. */
const COMMITS_KEPT = 32;

/** Maximum number of workload entries over all ranges. The newest range is always kept. */
const WORKLOADS_KEPT = 10_000;

/** The version changes caused by the commits in the sequence range (`after`, `upTo`]. */
interface CommitRange {
  readonly after: bigint;
  readonly upTo: bigint;
  /** Each changed workload's new version. */
  readonly versions: Map<string, number>;
}

/** Tracks which workloads of one partition the recent commits changed, according to VERSIONS. */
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
   * Records version advances rendered from `inputs`, and attributes them to the commits after
   * `reached`. If there are no such commits, a registry change caused them and they are ignored.
   */
  recordAdvances(
    reached: Inputs | undefined,
    inputs: Inputs | undefined,
    advances: readonly { readonly workload: string; readonly toVersion: number }[],
  ): void {
    if (inputs === undefined || advances.length === 0) return;
    if (inputs.generation !== this.#generation) {
      // Sequences are not comparable across generations: CONFIG may have been replaced.
      this.#ranges = [];
      this.#generation = inputs.generation;
      this.#forgotten = 0n;
    }
    const isSameLife = reached?.generation === inputs.generation;
    const after = isSameLife ? reached.configSequence : 0n;
    if (inputs.configSequence <= after) return;
    let last = this.#ranges.at(-1);
    if (last?.upTo !== inputs.configSequence) {
      last = { after, upTo: inputs.configSequence, versions: new Map() };
      this.#ranges.push(last);
    }
    for (const { workload, toVersion } of advances) last.versions.set(workload, toVersion);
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
