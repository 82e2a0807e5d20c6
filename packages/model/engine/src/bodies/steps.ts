import { WIDE_SETS_ID } from "@ringwall/rendered";
import type { BodyChanges, BodyStep } from "../body-source.ts";
import type { EngineState } from "../state.ts";
import { Column } from "../store/column.ts";
import { ScratchIdSet } from "../store/scratch-id-set.ts";
import type { YieldBudget } from "../store/yield-budget.ts";
import { BodyHead, type InternedHead, type PolicyClass } from "./policy-class.ts";

/**
 * Collects the result of a flush: which workloads got which head. A re-rendered class is reported
 * as a whole, so the cost of a wide change depends on the number of classes, not of workloads.
 */
export class StepCollector {
  readonly #state: EngineState;
  /** Workloads that changed class or were removed. `#formerHeads` has their previous heads. */
  #moved: number[] = [];
  #formerHeads: (InternedHead | undefined)[] = [];
  #rendered: PolicyClass[] = [];
  readonly #isRendered = new ScratchIdSet();
  /** Workloads that changed class but kept the same head. */
  readonly #unchanged = new ScratchIdSet();
  #steps: BodyStep[] = [];
  /** Index into `#steps`, by head id. */
  readonly #stepOf = new Column();
  /** Merged workload lists of the steps that span several classes, by step index. */
  readonly #joined = new Map<number, string[]>();

  constructor(state: EngineState) {
    this.#state = state;
  }

  /** Records that a workload joined, left or changed its class. `former` is its previous head. */
  moved(workload: number, former: InternedHead | undefined): void {
    this.#moved.push(workload);
    this.#formerHeads.push(former);
  }

  /** Records that a class got a new head. */
  rendered(policyClass: PolicyClass): void {
    this.#rendered.push(policyClass);
    this.#isRendered.add(policyClass.index);
  }

  /** Returns the changes of the flush and resets the collector. */
  *collect(pause: YieldBudget): Generator<void, BodyChanges> {
    const { buckets, classes, fleet, wideSets } = this.#state;
    const removed: string[] = [];
    for (let at = 0; at < this.#moved.length; at++) {
      if (pause.isDue(1)) yield;
      const workload = this.#moved[at] ?? 0;
      const now = classes.of(workload);
      if (now?.head === undefined) removed.push(fleet.name(workload));
      else if (now.head === this.#formerHeads[at]) this.#unchanged.add(workload);
      else if (!this.#isRendered.has(now.index)) this.#add(now.head, [fleet.name(workload)]);
    }
    for (const policyClass of this.#rendered) {
      if (pause.isDue(classes.count(policyClass))) yield;
      const names = classes.names(policyClass, this.#unchanged);
      if (policyClass.head !== undefined && names.length > 0) this.#add(policyClass.head, names);
    }
    const steps = this.#steps;
    const list = wideSets.digest("now");
    if (list !== wideSets.digest("before")) {
      if (list === undefined) removed.push(WIDE_SETS_ID);
      else steps.push({ to: new BodyHead(list, "visibility"), workloads: [WIDE_SETS_ID] });
    }
    this.#reset();
    return { steps, removed, skippedRows: buckets.skipped };
  }

  #add({ id, head }: InternedHead, workloads: readonly string[]): void {
    const place = this.#stepOf.at(id);
    const step = this.#steps[place];
    // The index may be left over from an earlier flush and point to another head's step.
    if (step?.to !== head) {
      this.#stepOf.put(id, this.#steps.push({ to: head, workloads }) - 1);
      return;
    }
    const joined = this.#joined.get(place) ?? [...step.workloads];
    for (const name of workloads) joined.push(name);
    this.#joined.set(place, joined);
    this.#steps[place] = { to: head, workloads: joined };
  }

  #reset(): void {
    this.#moved = [];
    this.#formerHeads = [];
    this.#rendered = [];
    this.#steps = [];
    this.#isRendered.clear();
    this.#unchanged.clear();
    this.#joined.clear();
  }
}
