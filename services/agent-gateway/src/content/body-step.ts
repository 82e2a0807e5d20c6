import { fromHex, type SetSwap } from "@ringwall/wire";
import type { BodyObjects } from "./body-objects.ts";

/** The sets to replace in one body to get another. */
export interface BodyStep {
  readonly swaps: readonly SetSwap[];
  /** Equal for steps with the same swaps. */
  readonly key: string;
}

/** By later body, then earlier body. An entry lives as long as both do. */
const cache = new WeakMap<BodyObjects, WeakMap<BodyObjects, BodyStep | undefined>>();

/**
 * Returns the step between two bodies, or undefined if replacing sets does not turn one into the
 * other. The result is computed once for all guests and hosts.
 */
export function stepBetween(before: BodyObjects, after: BodyObjects): BodyStep | undefined {
  const steps = cache.get(after) ?? new WeakMap<BodyObjects, BodyStep | undefined>();
  if (!steps.has(before)) cache.set(after, steps.set(before, findStep(before, after)));
  return steps.get(before);
}

function findStep(before: BodyObjects, after: BodyObjects): BodyStep | undefined {
  if (before.manifest.length !== after.manifest.length) return undefined;
  const replaced = new Map<string, string>();
  for (const [key, { digest }] of before.sets) {
    const next = after.sets.get(key)?.digest;
    if (next === undefined) return undefined;
    if (next !== digest) replaced.set(digest, next);
  }
  const pairs = [...replaced].sort();
  const swaps = pairs.map(
    ([from, to]): SetSwap => ({
      $typeName: "ringwall.v1.SetSwap",
      from: fromHex(from),
      to: fromHex(to),
    }),
  );
  const isExact = swapDigests(before.manifest, swaps).equals(after.manifest);
  return isExact ? { swaps, key: pairs.join() } : undefined;
}

/** Digests have a fixed length, so they can be replaced without decoding the manifest. */
function swapDigests(manifest: Uint8Array, swaps: readonly SetSwap[]): Buffer {
  const source = Buffer.from(manifest);
  const result = Buffer.from(manifest);
  for (const { from, to } of swaps) {
    for (let at = source.indexOf(from); at >= 0; at = source.indexOf(from, at + from.length)) {
      result.set(to, at);
    }
  }
  return result;
}
