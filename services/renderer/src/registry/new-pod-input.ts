import {
  type Configuration,
  NAMESPACE_LABEL,
  NewPodDecider,
  NODE_LABEL,
  type WorkloadSpec,
  withNewPodDecision,
} from "@ringwall/policy";

interface Decided {
  readonly merged: Configuration;
  readonly namespaces: readonly string[] | undefined;
  readonly result: Configuration;
}

/** Adds the nodes' decision for new pods to the configuration. A fleet without nodes pays nothing. */
export class NewPodInput {
  #nodes = 0;
  /** The number of pods that are flagged as enforced, by namespace. */
  readonly #enforced = new Map<string, number>();
  readonly #decider = new NewPodDecider();
  #last: Decided | undefined;
  #hasEnforcementChanged = false;

  /** Records that a workload has appeared, changed or gone. */
  workloadChanged(before: WorkloadSpec | undefined, after: WorkloadSpec | undefined): void {
    // Adding first keeps a count that does not change from passing through zero.
    if (after !== undefined) this.#count(after, 1);
    if (before !== undefined) this.#count(before, -1);
  }

  /** Returns the configuration with the decision. It is the same object until an input changes. */
  addTo(merged: Configuration, namespaces: readonly string[] | undefined): Configuration {
    if (this.#nodes === 0) return merged;
    if (
      this.#hasEnforcementChanged ||
      this.#last?.merged !== merged ||
      this.#last.namespaces !== namespaces
    ) {
      const decision = this.#decider.decide(merged, namespaces ?? [], this.#enforced);
      const result = withNewPodDecision(merged, decision, this.#last?.result);
      this.#last = { merged, namespaces, result };
      this.#hasEnforcementChanged = false;
    }
    return this.#last.result;
  }

  #count({ labels, enforced }: WorkloadSpec, step: 1 | -1): void {
    if (labels[NODE_LABEL] !== undefined) this.#nodes += step;
    const namespace = labels[NAMESPACE_LABEL];
    if (namespace === undefined || !enforced) return;
    const { size } = this.#enforced;
    const count = (this.#enforced.get(namespace) ?? 0) + step;
    if (count === 0) this.#enforced.delete(namespace);
    else this.#enforced.set(namespace, count);
    if (this.#enforced.size !== size) this.#hasEnforcementChanged = true;
  }
}
