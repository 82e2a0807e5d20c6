import { toBinary } from "@bufbuild/protobuf";
import { type WorkloadRecord, WorkloadRecordSchema } from "@ringwall/wire";
import { isLeaving, isRevoked } from "../enrolment/workload-key.ts";
import type { HostDirectory } from "../guests/host-directory.ts";
import { REPORT_LIMITS } from "../reports/limits.ts";
import { refused } from "../reports/report.ts";
import type { Scopes } from "../reports/scopes.ts";
import { serviceListBytes } from "../reports/service-list.ts";
import type { Job } from "./job.ts";
import { applyOperation, type Current, type Result } from "./operation.ts";
import type { OwnerKey } from "./owner-key.ts";

/** The combined result of several jobs for one workload. */
export interface EvaluatedJobs {
  readonly record: WorkloadRecord | undefined;
  /** The encoded record, or empty if it is unchanged or removed. */
  readonly payload: Uint8Array;
  /** One result per evaluated job, in order. */
  readonly results: readonly Result[];
}

const NOTHING = new Uint8Array();

/** The encoded size of one revoked key. They do not count, so that a full record can be revoked. */
const REVOKED_KEY_BYTES = 59;

/**
 * Applies a workload's jobs in order for as long as they can share one record. Stops at a report
 * that would change the result of an earlier report, because a report is acknowledged only if its
 * own state was stored. Records removals of enforced workloads in the OWNER key.
 */
export function evaluateJobs(
  before: Current,
  jobs: readonly Job[],
  judging: { scopes: Scopes; hosts: HostDirectory; wallMs: number; ownerKey: OwnerKey },
): EvaluatedJobs {
  const { scopes, hosts, wallMs, ownerKey } = judging;
  let { record } = before;
  let reported = false;
  const results: Result[] = [];
  for (const { id, operation } of jobs) {
    const context = { scopes, hosts, wallMs, removedFlag: ownerKey.flagOf(id) };
    const result = applyOperation({ ...before, record }, operation, context);
    if (result.kind === "next") {
      const reports = operation.kind === "report";
      if (reports && reported && result.record !== record) break;
      reported ||= reports;
      if (record !== undefined && result.record === undefined) rememberRemoval(ownerKey, record);
      // Registering again replaces an unreadable value, even if it repeats the last readable one.
      const repairs = before.isUnreadable && (reports || operation.kind === "admit");
      record = repairs ? result.record && { ...result.record } : result.record;
    }
    results.push(result);
  }
  const payload =
    record === undefined || record === before.record
      ? NOTHING
      : toBinary(WorkloadRecordSchema, record);
  const exempt = record
    ? record.revokedKeys.length * REVOKED_KEY_BYTES + serviceListBytes(record)
    : 0;
  if (payload.length - exempt <= REPORT_LIMITS.recordBytes) return { record, payload, results };
  // A single job may be the cause, so retry with only the first.
  if (results.length > 1) return evaluateJobs(before, jobs.slice(0, 1), judging);
  const tooLarge = `record of ${record?.id} has ${payload.length} bytes, at most ${REPORT_LIMITS.recordBytes} are allowed; declare fewer services or less metadata`;
  const problems = results[0]?.problems ?? [];
  const refusal = refused("too_large", tooLarge, problems);
  return { record: before.record, payload: NOTHING, results: [refusal] };
}

/** The next holder of a retired host's id is another machine. One that returns reports its mode itself. */
function rememberRemoval(ownerKey: OwnerKey, removed: WorkloadRecord): void {
  if (removed.enforced && !isRevoked(removed) && !isLeaving(removed)) {
    ownerKey.remember(removed);
  } else {
    ownerKey.forget(removed.id);
  }
}
