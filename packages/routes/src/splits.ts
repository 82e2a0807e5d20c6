import { compareBytes } from "@ringwall/byte-order";
import type { Split } from "./model.ts";
import { serviceOf, type Tags, tagsText } from "./tags.ts";

/** A split as it is rendered. */
export interface EffectiveSplit {
  /** Canonical text of its tags, unique in a route. */
  readonly key: string;
  /** A positive uint32. */
  readonly weight: number;
  readonly tags: Tags;
}

/** A weighted split, or a fallback. */
export interface LevelledSplit extends Omit<EffectiveSplit, "weight"> {
  /** 0 for a fallback. */
  readonly weight: number;
  /** A fallback's position among the fallbacks, from 1. Absent for a weighted split. */
  readonly level?: number;
}

const WEIGHT_MAX = 0xffff_ffff;

/**
 * Normalises splits for rendering and sorts them by key in byte order. Fallbacks, and splits with
 * weight 0 or without a service tag, are dropped. Weights of equal keys are summed. If a sum overflows
 * uint32, all weights are scaled down proportionally and rounded, to a minimum of 1.
 */
export function effectiveSplits(split: readonly Split[]): EffectiveSplit[] {
  const sums = new Map<string, EffectiveSplit>();
  for (const { weight, tags, fallback } of split) {
    if (weight === 0 || fallback || serviceOf(tags) === undefined) continue;
    const key = tagsText(tags);
    sums.set(key, { key, weight: weight + (sums.get(key)?.weight ?? 0), tags });
  }
  const sorted = [...sums.values()].sort((a, b) => compareBytes(a.key, b.key));
  const divisor = sorted.reduce((most, { weight }) => Math.max(most, weight / WEIGHT_MAX), 1);
  if (divisor === 1) return sorted;
  return sorted.map((each) => ({
    ...each,
    weight: Math.max(1, Math.round(each.weight / divisor)),
  }));
}

/**
 * Returns the `effectiveSplits`, followed by the fallbacks in their order. A fallback is dropped if it
 * has no service tag, or the tags of an earlier split.
 */
export function levelledSplits(split: readonly Split[]): LevelledSplit[] {
  const all: LevelledSplit[] = effectiveSplits(split);
  let level = 0;
  for (const { tags } of split.filter(({ fallback }) => fallback)) {
    const key = tagsText(tags);
    if (serviceOf(tags) === undefined || all.some((earlier) => earlier.key === key)) continue;
    level += 1;
    all.push({ key, weight: 0, tags, level });
  }
  return all;
}
