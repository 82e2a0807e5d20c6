import type { EffectFailed } from "@ringwall/actor";
import type { RowProblem, WorkloadRecord } from "@ringwall/wire";
import { type Refusal, refused } from "../reports/report.ts";
import type { Operation, Result } from "./operation.ts";

/**
 * Jobs queued longer than this are refused: the caller has timed out and may have sent newer
 * requests.
 */
export const JOB_AGE_MAX_MS = 5_000;

/** How a job ended. */
export type JobOutcome =
  | {
      readonly kind: "done";
      /** The revision of the workload's record, or 0 if there is none. */
      readonly revision: number;
      readonly changed: boolean;
      readonly problems: readonly RowProblem[];
      /** The workload as it is now. */
      readonly record?: WorkloadRecord | undefined;
    }
  | Refusal;

/** An operation on one workload, waiting for its partition's writer. */
export interface Job {
  readonly id: string;
  readonly operation: Operation;
  readonly trace?: string;
  /** Monotonic time of arrival. */
  readonly sinceMs: number;
  /** Called exactly once. */
  readonly settle: (settlement: JobOutcome) => void;
}

/**
 * True if a job may use the room that a full store keeps. A quarantined workload's policy is not
 * published before the workload is marked as enforced.
 */
export function isUrgent({ operation }: Job): boolean {
  if (operation.kind === "presence") return operation.mark.revoke;
  return operation.kind === "revoke" || operation.kind === "enforced";
}

/** Completes jobs with their results, which are valid as of `revision`. */
export function completeJobs(
  jobs: readonly Job[],
  results: readonly Result[],
  revision: number,
): void {
  for (const [index, job] of jobs.entries()) {
    const result = results[index];
    if (result?.kind === "next") {
      const { changed, problems, record } = result;
      job.settle({ kind: "done", revision, changed, problems, record });
    } else if (result !== undefined) {
      job.settle(result);
    }
  }
}

/** Fails jobs as `unavailable`: they are not known to be stored, and may be retried. */
export function refuseJobs(jobs: readonly Job[], cause: string | EffectFailed): void {
  const why = typeof cause === "string" ? cause : cause.message;
  const isStoreFull = typeof cause !== "string" && cause.code === "full";
  for (const job of jobs) {
    const refusal = refused("unavailable", `${job.id} was not written: ${why}; try again`);
    job.settle({ ...refusal, ...(isStoreFull && { isStoreFull }) });
  }
}
