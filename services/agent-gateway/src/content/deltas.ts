import { create, toBinary } from "@bufbuild/protobuf";
import { delta } from "@ringwall/rendered";
import { Recent } from "@ringwall/streams";
import { PolicyDeltaSchema } from "@ringwall/wire";
import type { Bodies } from "./bodies.ts";

/** Size limit of the delta cache, in bytes. */
const KEPT_BYTES = 64 * 1024 * 1024;

/**
 * A cache of deltas, keyed by the digests of the old and the new body. Each entry is the encoded
 * `changes` field of a PolicyDelta, computed once for all workloads that make that transition.
 */
export class Deltas {
  readonly #bodies: Bodies;
  readonly #kept = new Recent<{ toDigest: string; bytes: Uint8Array }>(
    KEPT_BYTES,
    ({ bytes }) => bytes.length + 500,
  );

  constructor(bodies: Bodies) {
    this.#bodies = bodies;
  }

  /** Estimated memory used by the cached deltas. */
  get keptBytes(): number {
    return this.#kept.weight;
  }

  /** Evicts deltas that were not used since the previous call. */
  turn(): void {
    this.#kept.turn();
  }

  /**
   * Returns the encoded delta. If a body is not in memory, starts loading it and returns undefined.
   */
  between(fromDigest: string, toDigest: string): Uint8Array | undefined {
    // Most bodies have one successor. Keying the first delta by `fromDigest` alone avoids building
    // a key string for every agent.
    const first = this.#kept.get(fromDigest);
    if (first?.toDigest === toDigest) return first.bytes;
    const key = first === undefined ? fromDigest : `${fromDigest}>${toDigest}`;
    const known = this.#kept.get(key);
    if (known !== undefined) return known.bytes;
    const from = this.#bodies.get(fromDigest);
    const to = this.#bodies.get(toDigest);
    if (from === undefined || to === undefined) return undefined;
    const { changes } = delta(from.policy, to.policy);
    const bytes = toBinary(PolicyDeltaSchema, create(PolicyDeltaSchema, { changes }));
    this.#kept.set(key, { toDigest, bytes });
    return bytes;
  }
}
