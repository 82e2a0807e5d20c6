import { apiFailure, mapParallel, type Operator } from "@ringwall/client";
import type { EstateWorkload } from "@ringwall/devenv";
import { partitionOf } from "@ringwall/streams";
import { type RowProblem, WorkloadSource } from "@ringwall/wire";
import type { StartUpRetry } from "../../../connection/start-up-retry.ts";

/** Result of registering workloads: how many changed, and any problems reported. */
export interface RegistrationResult {
  readonly changed: number;
  readonly problems: readonly { readonly workload: string; readonly problem: RowProblem }[];
}

const REPORT_TIMEOUT_MS = 2_000;

/**
 * Registers workloads as a source adapter would, bound to their agents' public key. Retries while
 * their partitions have no owner, which is normal just after startup.
 */
export async function registerFleet(
  operator: Operator,
  workloads: readonly EstateWorkload[],
  key: string,
  retry: StartUpRetry,
): Promise<RegistrationResult> {
  const reportAll = (list: readonly EstateWorkload[]) =>
    mapParallel(list, async (workload) => {
      const { changed, problems } = await retry(`the registration of ${workload.id}`, () =>
        report(operator, workload, key),
      );
      return { id: workload.id, changed, problems };
    });
  // A guest's host must be registered first.
  const answers = [
    ...(await reportAll(workloads.filter(({ host }) => host === undefined))),
    ...(await reportAll(workloads.filter(({ host }) => host !== undefined))),
  ];
  return {
    changed: answers.filter(({ changed }) => changed).length,
    problems: answers.flatMap(({ id, problems }) =>
      problems.map((problem) => ({ workload: id, problem })),
    ),
  };
}

async function report(operator: Operator, workload: EstateWorkload, key: string) {
  const request = {
    id: workload.id,
    source: WorkloadSource.INVENTORY,
    labels: { ...workload.labels },
    addresses: [...workload.addresses],
    services: [...workload.services],
    annotations: { ...workload.annotations },
    outbounds: [...workload.outbounds],
    attributes: { ...workload.attributes },
    namespace: workload.namespace,
    ...(workload.host === undefined ? { keys: [key] } : { host: workload.host }),
  };
  const options = { partition: partitionOf(workload.id), timeoutMs: REPORT_TIMEOUT_MS };
  const answer = await operator.call("workload.report", request, options);
  if (answer.error !== undefined) throw apiFailure(`registering ${workload.id}`, answer.error);
  return answer;
}
