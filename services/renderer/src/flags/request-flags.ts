import type { Task } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import type { CommitPosition, Names } from "@ringwall/streams";

/** Maximum number of workloads per request. */
export const FLAGS_PER_REQUEST = 2_000;

/** Flags to set or clear. */
export interface FlagRequest {
  readonly workloads: readonly string[];
  readonly enforced: boolean;
  /** The commit that justifies the change. */
  readonly at: CommitPosition;
  /** Trace context of the render that needs the flags. */
  readonly trace: string | undefined;
}

/** Asks the partition's registrar to set or clear flags. Returns an error message on failure. */
export function* requestFlags(
  names: Names,
  partition: number,
  { workloads, enforced, at: { generation, configSequence }, trace }: FlagRequest,
): Task<string | undefined> {
  const at = { generation, configSequence };
  const order = { workloads: [...workloads], enforced, at };
  const { error } = yield* callService(names, "workload.enforced", order, { partition, trace });
  return error === undefined ? undefined : `${error.code}: ${error.message}`;
}
