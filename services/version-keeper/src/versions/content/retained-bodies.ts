import { toHex, type VersionBatch } from "@ringwall/wire";

/** Number of recent bodies kept per workload regardless of age. */
const KEPT_VERSIONS = 8;

/**
 * Folds VERSIONS batches, in order, to find the bodies to retain in addition to those of the heads.
 */
export class RetainedBodies {
  readonly #sinceUnixMs: bigint;
  readonly #young = new Set<string>();
  readonly #last = new Map<string, string[]>();

  /** Every body that was in force since `sinceUnixMs` is kept. */
  constructor(sinceUnixMs: number) {
    this.#sinceUnixMs = BigInt(Math.trunc(sinceUnixMs));
  }

  /** Adds the next batch. */
  addBatch(batch: VersionBatch): void {
    for (const { fromDigest, toDigest, advances } of batch.steps) {
      const to = toHex(toDigest);
      if (batch.timeUnixMs >= this.#sinceUnixMs) {
        this.#young.add(to);
        if (fromDigest.length > 0) this.#young.add(toHex(fromDigest));
      }
      for (const { workload } of advances) {
        const last = this.#last.get(workload) ?? [];
        last.push(to);
        if (last.length > KEPT_VERSIONS) last.shift();
        this.#last.set(workload, last);
      }
    }
  }

  /** Returns the hex digests of the retained bodies. */
  bodies(): ReadonlySet<string> {
    const kept = new Set(this.#young);
    for (const last of this.#last.values()) {
      for (const body of last) kept.add(body);
    }
    return kept;
  }
}
