import type { SelectorSpec } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import type { Pod } from "../workloads/pod.ts";
import { digestOf, NAMESPACE_LABEL, type PodLabels, podLabels } from "../workloads/pod-labels.ts";

const keyOf = memoize(({ complete }: PodLabels) => digestOf(JSON.stringify(complete)));

/** The pods that have the same labels. Selectors are matched once for each group. */
export interface PodGroup extends PodLabels {
  readonly namespace: string;
  readonly hasNamedPort: boolean;
  readonly pods: Set<Pod>;
}

/** An aspect of the pods that translations read. Named ports can be limited to a namespace label. */
export type PodAspect = "pod-labels" | "pod-addresses" | "named-ports" | `named-ports ${string}`;

/** A cluster's pods, grouped by namespace and labels, and kept current one pod at a time. */
export class PodGroups {
  /** By the namespace label, and then by `groupKey`. */
  readonly #groups = new Map<string, Map<string, PodGroup>>();
  readonly #overflowing = new Set<PodGroup>();
  readonly #versions = new Map<PodAspect, number>();
  #version = 0;

  constructor(pods: readonly Pod[] = []) {
    for (const pod of pods) this.replace(undefined, pod);
  }

  /** The groups with too many labels. */
  get overflowing(): ReadonlySet<PodGroup> {
    return this.#overflowing;
  }

  /** Returns a number that differs from an earlier one if the aspect has changed since. */
  versionOf(aspect: PodAspect): number {
    return this.#versions.get(aspect) ?? 0;
  }

  /** Returns the groups of the namespaces in which one of the selectors could match. */
  *candidates(selectors: readonly SelectorSpec[]): Iterable<PodGroup> {
    const lists = selectors.map((selector) => selector[NAMESPACE_LABEL]);
    const isListed = lists.every((list) => list !== undefined);
    for (const namespace of isListed ? new Set(lists.flat()) : this.#groups.keys()) {
      yield* this.#groups.get(namespace)?.values() ?? [];
    }
  }

  allPods(): Pod[] {
    return [...this.candidates([{}])].flatMap(({ pods }) => [...pods]);
  }

  /** Records that a pod has appeared, changed or gone. Returns its groups and the changed aspects. */
  replace(
    before: Pod | undefined,
    after: Pod | undefined,
  ): { left: PodGroup | undefined; joined: PodGroup | undefined; aspects: PodAspect[] } {
    const aspects: PodAspect[] = [];
    const joined = after && this.#add(after, aspects);
    const left = before && this.#delete(before, aspects);
    const hasMoved = left !== joined || before?.ips.join() !== after?.ips.join();
    if (hasMoved && (left?.hasNamedPort || joined?.hasNamedPort))
      this.#advance(["pod-addresses"], aspects);
    return { left, joined, aspects };
  }

  #add(pod: Pod, changed: PodAspect[]): PodGroup {
    const { labels, complete, dropped } = podLabels(pod);
    const key = groupKey(pod);
    const label = namespaceLabelOf(pod);
    const groups = this.#groups.get(label) ?? new Map<string, PodGroup>();
    let group = groups.get(key);
    if (group === undefined) {
      const hasNamedPort = pod.ports.some(({ name }) => name !== "");
      group = {
        labels,
        complete,
        dropped,
        namespace: pod.namespace,
        hasNamedPort,
        pods: new Set(),
      };
      this.#groups.set(label, groups.set(key, group));
      if (dropped.length > 0) this.#overflowing.add(group);
      this.#advance(aspectsOf(group, label), changed);
    }
    group.pods.add(pod);
    return group;
  }

  #delete(pod: Pod, changed: PodAspect[]): PodGroup | undefined {
    const key = groupKey(pod);
    const label = namespaceLabelOf(pod);
    const groups = this.#groups.get(label);
    const group = groups?.get(key);
    if (groups === undefined || !group?.pods.delete(pod)) return undefined;
    if (group.pods.size > 0) return group;
    groups.delete(key);
    this.#overflowing.delete(group);
    this.#advance(aspectsOf(group, label), changed);
    if (groups.size === 0) {
      this.#groups.delete(label);
      this.#versions.delete(`named-ports ${label}`);
    }
    return group;
  }

  #advance(aspects: readonly PodAspect[], changed: PodAspect[]): void {
    this.#version += 1;
    for (const aspect of aspects) this.#versions.set(aspect, this.#version);
    changed.push(...aspects);
  }
}

/** Returns the aspects that change when a group appears or goes. */
function aspectsOf({ hasNamedPort, dropped }: PodGroup, namespaceLabel: string): PodAspect[] {
  const aspects: PodAspect[] = hasNamedPort ? ["named-ports", `named-ports ${namespaceLabel}`] : [];
  return dropped.length > 0 ? [...aspects, "pod-labels"] : aspects;
}

function namespaceLabelOf(pod: Pod): string {
  return podLabels(pod).labels[NAMESPACE_LABEL] ?? "";
}

/** Returns a key that is equal for pods with the same complete labels. It is computed once. */
export function groupKey(pod: Pod): string {
  return keyOf(podLabels(pod));
}
