import { create, toBinary } from "@bufbuild/protobuf";
import { delta } from "@ringwall/rendered";
import { GenerationalCache } from "@ringwall/streams";
import { PolicyDeltaSchema } from "@ringwall/wire";
import type { BodyCache } from "./body-cache.ts";

/** Size limit of the delta cache, in bytes. */
const CACHE_BYTES = 64 * 1024 * 1024;

/**
 * A cache of deltas, keyed by the digests of the old and the new body. Each entry is the encoded
 * `changes` field of a PolicyDelta, computed once for all workloads that make that transition.
 */
export class DeltaCache {
  readonly #bodies: BodyCache;
  readonly #cache = new GenerationalCache<{ toDigest: string; bytes: Uint8Array }>(
    CACHE_BYTES,
    ({ bytes }) => bytes.length + 500,
  );

  constructor(bodies: BodyCache) {
    this.#bodies = bodies;
  }

  /** Estimated memory used by the cached deltas. */
  get keptBytes(): number {
    return this.#cache.weight;
  }

  /** Evicts deltas that were not used since the previous call. */
  rotate(): void {
    this.#cache.rotate();
  }

  /**
   * Returns the encoded delta. If a body is not in memory, starts loading it and returns undefined.
   */
  between(fromDigest: string, toDigest: string): Uint8Array | undefined {
    // Most bodies have one successor. Keying the first delta by `fromDigest` alone avoids building
    // a key string for every agent.
    const first = this.#cache.get(fromDigest);
    if (first?.toDigest === toDigest) return first.bytes;
    const key = first === undefined ? fromDigest : `${fromDigest}>${toDigest}`;
    const known = this.#cache.get(key);
    if (known !== undefined) return known.bytes;
    const from = this.#bodies.get(fromDigest);
    const to = this.#bodies.get(toDigest);
    if (from === undefined || to === undefined) return undefined;
    const { changes } = delta(from.policy, to.policy);
    const bytes = toBinary(PolicyDeltaSchema, create(PolicyDeltaSchema, { changes }));
    this.#cache.set(key, { toDigest, bytes });
    return bytes;
  }
}
