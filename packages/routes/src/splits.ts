import { compareBytes } from "@ringwall/byte-order";
import type { Split, SplitPort } from "./model.ts";
import { serviceOf, type Tags, tagsText } from "./tags.ts";

/** A split as it is rendered. */
export interface EffectiveSplit {
  /** Unique in a route: the canonical text of its tags, or a text such as `tcp/80 pay/stable:8080`. */
  readonly key: string;
  /** A positive uint32. */
  readonly weight: number;
  readonly tags: Tags;
  readonly port?: SplitPort;
}

/** A weighted split, or a fallback. */
export interface LevelledSplit extends Omit<EffectiveSplit, "weight"> {
  /** 0 for a fallback. */
  readonly weight: number;
  /** A fallback's position among the fallbacks, from 1. Absent for a weighted split. */
  readonly level?: number;
}

const WEIGHT_MAX = 0xffff_ffff;
const NO_BACKEND = "no backend";

/** Names the backend of a followed route's split, such as `pay/stable:8080`. */
export function backendText({ tags, port }: Pick<Split, "tags" | "port">): string {
  const service = serviceOf(tags);
  return service ? `${service}:${port?.backend}` : NO_BACKEND;
}

/** Returns the key of the split that refuses all calls to a dialled port. */
export function refusingKey(dialled: string): string {
  return `${dialled} ${NO_BACKEND}`;
}

/**
 * Normalises splits for rendering and sorts them by key in byte order. Fallbacks, and splits with
 * weight 0 or without a service tag, are dropped. Weights of equal keys are summed. If a sum overflows
 * uint32, all weights are scaled down proportionally and rounded, to a minimum of 1. A dialled port whose
 * weights are all 0 gets one invalid split, which refuses its calls.
 */
export function effectiveSplits(split: readonly Split[]): EffectiveSplit[] {
  const sums = new Map<string, EffectiveSplit>();
  for (const { weight, tags, fallback, port } of split) {
    if (weight === 0 || fallback || (serviceOf(tags) === undefined && port?.invalid === undefined))
      continue;
    const key =
      port === undefined
        ? tagsText(tags)
        : `${port.dialled} ${backendText({ tags, port })}${port.invalid === undefined ? "" : " invalid"}`;
    const sum = weight + (sums.get(key)?.weight ?? 0);
    sums.set(key, { key, weight: sum, tags, ...(port && { port }) });
  }
  const shared = new Set(Array.from(sums.values(), ({ port }) => port?.dialled));
  for (const { port } of split) {
    if (port === undefined || shared.has(port.dialled)) continue;
    const key = refusingKey(port.dialled);
    const invalid = port.invalid ?? "all weights are 0";
    sums.set(key, { key, weight: 1, tags: {}, port: { ...port, invalid } });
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
