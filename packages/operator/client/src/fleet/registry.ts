import { OperatorError } from "@ringwall/basics";
import type { RefusedRow, WorkloadRecord } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";

/** The registry at one revision. */
export interface Registry {
  readonly revision: bigint;
  readonly workloads: readonly WorkloadRecord[];
  readonly refused: readonly RefusedRow[];
}

const PAGES_LIMIT = 10_000;

/**
 * Fetches the workloads with the given ids, or all workloads if `ids` is empty. Reads no further page
 * once it has `most`.
 */
export async function listWorkloads(
  operator: Operator,
  ids: readonly string[] = [],
  most = Number.POSITIVE_INFINITY,
): Promise<Registry> {
  const workloads: WorkloadRecord[] = [];
  const refused: RefusedRow[] = [];
  let after = "";
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const answer = unwrapResponse(
      "workload.list",
      await operator.call("workload.list", {
        filter: { ids: [...ids] },
        after,
        includeRefused: true,
      }),
    );
    workloads.push(...answer.workloads);
    refused.push(...answer.refused);
    const last = answer.workloads.at(-1);
    if (!answer.more || last === undefined || workloads.length >= most)
      return { revision: answer.revision, workloads, refused };
    after = last.id;
  }
  throw new OperatorError("transport", `the registry exceeds ${PAGES_LIMIT} pages`);
}

/** Returns the highest of some registry revisions. */
export function latestRevision(revisions: readonly (bigint | undefined)[]): bigint {
  return BigInt(revisions.reduce((most, each = 0n) => Math.max(most, Number(each)), 0));
}
