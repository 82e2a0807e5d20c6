import type { ConvergenceResponse } from "@ringwall/wire";
import type { Operator } from "../operator.ts";
import { type RolloutQuery, readRollout } from "./rollout-pages.ts";
import type { Lack, Poll, Sorted } from "./triage.ts";

/** How far a stored change has come. It is in force once it is rendered, not held and nobody is pending. */
export interface ChangeProgress
  extends Sorted,
    Pick<ConvergenceResponse, "rendered" | "heldReason" | "acked" | "hasGuests" | "hasExamples"> {
  /** True if the pending workloads have the commit, but lack the documents of earlier ones. */
  readonly isEarlier?: true;
}

/** Follows a stored change to the hosts. */
export interface ChangeWatch {
  poll(poll: Poll): Promise<ChangeProgress>;
}

/** True once every workload that matters has the change. */
export function isInForce({ rendered, heldReason, pending }: ChangeProgress): boolean {
  return rendered && heldReason === "" && pending.length === 0;
}

/** A rollout whose `missing` includes the workloads with the file backend that have acknowledged it. */
export type WholeRollout = Omit<ConvergenceResponse, "missing"> & { readonly missing: Lack[] };

/** Reads one rollout again and again, with its workloads that have the file backend. */
export class RolloutReader {
  readonly #operator: Operator;
  readonly #query: RolloutQuery;
  #notEnforcing: ConvergenceResponse | undefined;

  constructor(operator: Operator, query: RolloutQuery) {
    this.#operator = operator;
    this.#query = query;
  }

  async read(): Promise<WholeRollout> {
    const rollout = await readRollout(this.#operator, this.#query);
    if (!rollout.rendered) return rollout;
    // An agent that has connected since the last read may have the file backend.
    const isBusy = rollout.missing.some(({ reason }) => reason === "behind");
    if (!this.#notEnforcing?.rendered || (!isBusy && this.#notEnforcing.acked !== rollout.acked))
      this.#notEnforcing = await readRollout(this.#operator, {
        ...this.#query,
        notEnforcing: true,
      });
    const { rendered, hasExamples, missing } = this.#notEnforcing;
    const lacking = new Set(rollout.missing.map(({ workload }) => workload));
    const inFiles = missing.filter(({ workload }) => !lacking.has(workload));
    return { ...rollout, rendered, hasExamples, missing: [...rollout.missing, ...inFiles] };
  }
}
