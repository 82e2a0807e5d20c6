import type { Pod } from "../workloads/pod.ts";
import { type Dependency, hasNamedPort, type LabelledPod, labelledPod } from "./cluster-index.ts";

/**
 * Tracks the pods that one translation of a cluster's policies depends on, so that a change of any
 * other pod needs no pass over the cluster. It covers the same pods as `ClusterIndex.stateOf`.
 */
export class PodDependencies {
  readonly #dependencies: ReadonlySet<Dependency>;
  /** For each set of labels that the translation depends on, the number of pods that have it. */
  readonly #counts = new Map<string, number>();

  constructor(dependencies: ReadonlySet<Dependency>, pods: readonly Pod[]) {
    this.#dependencies = dependencies;
    if (dependencies.size === 0) return;
    for (const pod of pods) this.#count(labelledPod(pod), 1);
  }

  /** Records that a pod has appeared, changed or gone. Returns false if the translation is outdated. */
  update(before: Pod | undefined, after: Pod | undefined): boolean {
    if (this.#dependencies.size === 0) return true;
    const [was, is] = [before && labelledPod(before), after && labelledPod(after)];
    if (was?.key === is?.key && before?.ips.join() === after?.ips.join()) return true;
    const hasName = [before, after].some((pod) => pod !== undefined && hasNamedPort(pod));
    if (hasName && this.#dependencies.has("pod-addresses")) return false;
    const isFirst = is !== undefined && this.#count(is, 1) === 1;
    const wasLast = was !== undefined && this.#count(was, -1) === 0;
    return !isFirst && !wasLast;
  }

  /** Returns the new number of pods with these labels, or undefined if they do not matter. */
  #count({ pod, key, dropped }: LabelledPod, step: 1 | -1): number | undefined {
    const isRelevant =
      dropped.length > 0 || (this.#dependencies.has("named-ports") && hasNamedPort(pod));
    if (!isRelevant) return undefined;
    const count = (this.#counts.get(key) ?? 0) + step;
    this.#counts.set(key, count);
    return count;
  }
}
