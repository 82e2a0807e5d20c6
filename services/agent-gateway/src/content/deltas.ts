import { create, toBinary } from "@bufbuild/protobuf";
import { Recent } from "@ringwall/logs";
import { delta } from "@ringwall/rendered";
import { PolicyDeltaSchema } from "@ringwall/wire";
import type { Bodies } from "./bodies.ts";

/** Deltas that are kept in memory, in bytes. */
const KEPT_BYTES = 64 * 1024 * 1024;

/**
 * Steps between bodies, by the digests of both: the field `changes` of a PolicyDelta, computed and encoded once
 * for all workloads that take the step.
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

  /** Memory of the deltas that are kept, by estimate. */
  get keptBytes(): number {
    return this.#kept.weight;
  }

  /** Drops deltas that nobody asked for since the last call. */
  turn(): void {
    this.#kept.turn();
  }

  /** The step, if both bodies are in memory; otherwise they are asked for. */
  between(fromDigest: string, toDigest: string): Uint8Array | undefined {
    // From most bodies there is one step, which is found without making a text for each agent.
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
