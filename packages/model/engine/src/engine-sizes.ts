import type { EngineState } from "./state.ts";

/** Counts of the distinct objects that an engine holds. */
export interface EngineSizes {
  readonly workloads: number;
  /** Groups of workloads that share a body. */
  readonly classes: number;
  readonly ruleLists: number;
  readonly labelSets: number;
  readonly selectors: number;
  readonly peerSources: number;
  readonly endpointSets: number;
  /** Addresses, prefixes and endpoints. */
  readonly texts: number;
}

/** Counts the objects in an engine's state. */
export function sizesOf(state: EngineState): EngineSizes {
  const { buckets, classes, fleet, labels, lists, sources, texts } = state;
  return {
    workloads: fleet.size,
    classes: classes.size,
    ruleLists: lists.size,
    labelSets: labels.setTotal,
    selectors: labels.selectorTotal,
    peerSources: sources.size,
    endpointSets: buckets.size,
    texts: texts.size,
  };
}
