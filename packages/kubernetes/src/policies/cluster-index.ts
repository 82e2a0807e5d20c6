import { matches } from "@ringwall/labels";
import { groupBy, type SelectorSpec } from "@ringwall/policy";
import type { Pod } from "../workloads/pod.ts";
import {
  digestOf,
  HOST_NETWORK_LABEL,
  mapLabelKey,
  mapLabelValue,
  NAMESPACE_LABEL,
  OVERFLOW_LABEL,
  type PodLabels,
  podLabels,
} from "../workloads/pod-labels.ts";
import { mergeRequirements, type Requirement } from "./label-selector.ts";
import { NAMESPACE_NAME_LABEL, type PodSelection } from "./read-peers.ts";

type Labels = Readonly<Record<string, string>>;

/** A part of the cluster's state that is copied into rulesets, which are outdated if it changes. */
export type Dependency = "namespaces" | "named-ports" | "pod-addresses" | "pod-labels";

/** Records that the policy being translated depends on a part of the cluster's state. */
export type Depend = (dependency: Dependency) => void;

/** A pod with its workload labels. */
export interface LabelledPod extends PodLabels {
  readonly pod: Pod;
  /** Equal for pods with the same complete labels. */
  readonly key: string;
}

/** Most pods stay the same object from one translation to the next. */
const labelled = new WeakMap<Pod, LabelledPod>();

/** Every selector includes these, so it matches only pods, and none on the host's network. */
const POD_NETWORK: readonly Requirement[] = [
  { key: NAMESPACE_LABEL, operator: "Exists", values: [] },
  { key: HOST_NETWORK_LABEL, operator: "DoesNotExist", values: [] },
];

/** Resolves the selections of policies against a cluster's namespaces and pods. */
export class ClusterIndex {
  readonly #namespaces: readonly Labels[];
  /** The pods, grouped by equal labels. Selectors are matched once for each group. */
  readonly #groups: readonly { readonly first: LabelledPod; readonly all: LabelledPod[] }[];
  readonly #overflowing: readonly LabelledPod[];
  readonly #states = new Map<Dependency, string>();

  constructor(namespaces: ReadonlyMap<string, Labels>, pods: readonly Pod[]) {
    this.#namespaces = [...namespaces].map(([name, labels]) => ({
      ...Object.fromEntries(
        Object.entries(labels).map(([key, value]) => [mapLabelKey(key), mapLabelValue(value)]),
      ),
      [NAMESPACE_NAME_LABEL]: mapLabelValue(name),
      [NAMESPACE_LABEL]: mapLabelValue(name),
    }));
    this.#groups = [...groupBy(pods.map(labelledPod), ({ key }) => key).values()].flatMap((all) =>
      all[0] === undefined ? [] : [{ first: all[0], all }],
    );
    this.#overflowing = this.#groups
      .map(({ first }) => first)
      .filter(({ dropped }) => dropped.length > 0);
  }

  /** Returns a digest that changes whenever a part of the cluster changes in a relevant way. */
  stateOf(part: Dependency): string {
    const state =
      this.#states.get(part) ?? digestOf([...new Set(this.#describe(part))].sort().join("\n"));
    this.#states.set(part, state);
    return state;
  }

  #describe(part: Dependency): string[] {
    const withNames = () => this.#groups.filter(({ first }) => hasNamedPort(first.pod));
    switch (part) {
      case "namespaces":
        return this.#namespaces.map((labels) => JSON.stringify(labels));
      case "named-ports":
        return withNames().map(({ first }) => first.key);
      case "pod-addresses":
        return withNames().flatMap(({ all }) => all.map(({ key, pod }) => `${key} ${pod.ips}`));
      case "pod-labels":
        return this.#overflowing.map(({ key }) => key);
      default:
        return part satisfies never;
    }
  }

  /** Returns the selected pods. */
  pods(selection: PodSelection, depend: Depend): LabelledPod[] {
    const selector = this.#selector(selection, depend);
    return this.#groups
      .filter(({ first }) => matches(selector, first.complete))
      .flatMap(({ all }) => all);
  }

  /**
   * Returns disjoint workload selectors that together match the selected pods. A pod with too many
   * labels is included or excluded by its digest if its registered labels give the wrong result.
   */
  selectors(selection: PodSelection, depend: Depend): SelectorSpec[] {
    const selector = this.#selector(selection, depend);
    if (selector === undefined) return [];
    const extra = new Set<string>();
    const missed = new Set<string>();
    for (const { labels, complete } of this.#overflowing) {
      const isSelected = matches(selector, complete);
      if (isSelected === matches(selector, labels)) continue;
      (isSelected ? missed : extra).add(labels[OVERFLOW_LABEL] ?? "");
      depend("pod-labels");
    }
    const narrowed =
      extra.size === 0 ? selector : { ...selector, [`${OVERFLOW_LABEL}!`]: [...extra].sort() };
    return missed.size === 0 ? [narrowed] : [narrowed, { [OVERFLOW_LABEL]: [...missed].sort() }];
  }

  #selector({ namespaces, pods }: PodSelection, depend: Depend): SelectorSpec | undefined {
    return mergeRequirements([...this.#onPods(namespaces, depend), ...POD_NETWORK, ...pods]);
  }

  /** Converts requirements on a namespace's labels to requirements on a pod's namespace label. */
  #onPods(requirements: readonly Requirement[], depend: Depend): Requirement[] {
    if (requirements.every(({ key }) => key === NAMESPACE_NAME_LABEL)) {
      return requirements.map((requirement) => ({ ...requirement, key: NAMESPACE_LABEL }));
    }
    depend("namespaces");
    const selector = mergeRequirements([...POD_NETWORK, ...requirements]);
    const values = this.#namespaces
      .filter((labels) => matches(selector, labels))
      .flatMap((labels) => labels[NAMESPACE_LABEL] ?? []);
    return [{ key: NAMESPACE_LABEL, operator: "In", values }];
  }
}

export function hasNamedPort({ ports }: Pod): boolean {
  return ports.some(({ name }) => name !== "");
}

/** Returns a pod with its workload labels, which are computed once. */
export function labelledPod(pod: Pod): LabelledPod {
  const known = labelled.get(pod);
  if (known !== undefined) return known;
  const labels = podLabels(pod);
  const result = { pod, ...labels, key: digestOf(JSON.stringify(labels.complete)) };
  labelled.set(pod, result);
  return result;
}
