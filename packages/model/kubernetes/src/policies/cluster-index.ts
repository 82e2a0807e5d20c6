import { matches } from "@ringwall/labels";
import type { SelectorSpec } from "@ringwall/policy";
import type { Pod } from "../workloads/pod.ts";
import {
  digestOf,
  HOST_NETWORK_LABEL,
  mapLabelKey,
  mapLabelValue,
  NAMESPACE_LABEL,
  OVERFLOW_LABEL,
} from "../workloads/pod-labels.ts";
import { mergeRequirements, type Requirement } from "./label-selector.ts";
import type { PodAspect, PodGroups } from "./pod-groups.ts";
import { NAMESPACE_NAME_LABEL, type PodSelection } from "./read-peers.ts";

type Labels = Readonly<Record<string, string>>;

/** A part of the cluster's state that is copied into rulesets, which are outdated if it changes. */
export type Dependency = "namespaces" | "named-ports" | "pod-addresses" | "pod-labels";

/** Something whose state a translation is valid for. */
export type Aspect = "namespaces" | PodAspect;

/**
 * Records that the policy being translated depends on a part of the cluster's state: on all of it, or
 * only on the given aspects.
 */
export type Depend = (dependency: Dependency, aspects?: readonly Aspect[]) => void;

/** Every selector includes these, so it matches only pods, and none on the host's network. */
const POD_NETWORK: readonly Requirement[] = [
  { key: NAMESPACE_LABEL, operator: "Exists", values: [] },
  { key: HOST_NETWORK_LABEL, operator: "DoesNotExist", values: [] },
];

/** Resolves the selections of policies against a cluster's namespaces and pods. */
export class ClusterIndex {
  readonly #namespaces: readonly Labels[];
  readonly #namespacesDigest: string;
  readonly #pods: PodGroups;

  constructor(namespaces: ReadonlyMap<string, Labels>, pods: PodGroups) {
    this.#namespaces = [...namespaces].map(([name, labels]) => ({
      ...Object.fromEntries(
        Object.entries(labels).map(([key, value]) => [mapLabelKey(key), mapLabelValue(value)]),
      ),
      [NAMESPACE_NAME_LABEL]: mapLabelValue(name),
      [NAMESPACE_LABEL]: mapLabelValue(name),
    }));
    this.#namespacesDigest = digestOf(
      this.#namespaces
        .map((labels) => JSON.stringify(labels))
        .sort()
        .join("\n"),
    );
    this.#pods = pods;
  }

  /** Returns a value that changes whenever an aspect of the cluster changes in a relevant way. */
  stateOf(aspect: Aspect): string | number {
    return aspect === "namespaces" ? this.#namespacesDigest : this.#pods.versionOf(aspect);
  }

  /** Returns the selected pods that have a named port, in no particular order. */
  pods(selection: PodSelection, depend: Depend): Pod[] {
    const selector = this.#selector(selection, depend);
    if (selector === undefined) return [];
    depend(
      "named-ports",
      selector[NAMESPACE_LABEL]?.map((name): Aspect => `named-ports ${name}`),
    );
    return [...this.#pods.candidates([selector])]
      .filter(({ hasNamedPort, complete }) => hasNamedPort && matches(selector, complete))
      .flatMap(({ pods }) => [...pods]);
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
    for (const { labels, complete } of this.#pods.overflowing) {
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
