import type { BodyChanges, BodyStep } from "../../body-source.ts";
import type { EngineState } from "../state.ts";
import { Column } from "../store/column.ts";
import { Marks } from "../store/marks.ts";
import type { Pause } from "../store/pause.ts";
import type { KnownHead } from "./known-head.ts";
import type { PolicyClass } from "./policy-class.ts";

/**
 * Says which workloads a flush gave which head. A class that got another one goes as a whole, so a
 * wide change costs what its classes do, however many workloads they have.
 */
export class Steps {
  readonly #state: EngineState;
  /** Workloads that are in another class now, or in none, and the head that each had. */
  #moved: number[] = [];
  #formerHeads: (KnownHead | undefined)[] = [];
  #rendered: PolicyClass[] = [];
  readonly #isRendered = new Marks();
  /** Workloads that have moved and yet have the head that they had. */
  readonly #unchanged = new Marks();
  #steps: BodyStep[] = [];
  /** Place of each head among the steps. */
  readonly #stepOf = new Column();
  /** Workloads of the steps that have more than one class's, by their place. */
  readonly #joined = new Map<number, string[]>();

  constructor(state: EngineState) {
    this.#state = state;
  }

  /** A workload has left its class, in which it had this head, or come into its first one. */
  moved(workload: number, former: KnownHead | undefined): void {
    this.#moved.push(workload);
    this.#formerHeads.push(former);
  }

  /** A class has another head, or its first one. */
  rendered(policyClass: PolicyClass): void {
    this.#rendered.push(policyClass);
    this.#isRendered.add(policyClass.index);
  }

  /** Ends a flush. */
  *gather(pause: Pause): Generator<void, BodyChanges> {
    const { buckets, classes, fleet } = this.#state;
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
    this.#forget();
    return { steps, removed, skippedRows: buckets.skipped };
  }

  #add({ id, head }: KnownHead, workloads: readonly string[]): void {
    const place = this.#stepOf.at(id);
    const step = this.#steps[place];
    // The place may be of an earlier flush, and another head's now.
    if (step?.to !== head) {
      this.#stepOf.put(id, this.#steps.push({ to: head, workloads }) - 1);
      return;
    }
    const joined = this.#joined.get(place) ?? [...step.workloads];
    for (const name of workloads) joined.push(name);
    this.#joined.set(place, joined);
    this.#steps[place] = { to: head, workloads: joined };
  }

  #forget(): void {
    this.#moved = [];
    this.#formerHeads = [];
    this.#rendered = [];
    this.#steps = [];
    this.#isRendered.clear();
    this.#unchanged.clear();
    this.#joined.clear();
  }
}
