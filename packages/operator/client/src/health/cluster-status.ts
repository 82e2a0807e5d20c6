import { OperatorError } from "@ringwall/basics";
import { type Configuration, ignoredDomainNames } from "@ringwall/policy";
import type { ClusterStatus } from "@ringwall/problems";
import type { Operator } from "../operator.ts";
import { readClusterSummary } from "../tree/cluster-policies.ts";
import { readConfiguration } from "../tree/tree.ts";
import type { FleetSummary } from "./summaries.ts";

/**
 * Returns undefined if the configuration has no KubernetesPolicies document. Reads the configuration
 * only if it is needed and not `known`.
 */
export async function readClusterStatus(
  operator: Operator,
  fleet: Pick<FleetSummary, "followsCluster" | "clusterHoldReason">,
  known?: Configuration,
): Promise<ClusterStatus | undefined> {
  if (!fleet.followsCluster) return undefined;
  let heldReason = fleet.clusterHoldReason;
  const onError = (error: unknown): undefined => {
    if (!(error instanceof OperatorError)) throw error;
    heldReason ||= `the Kubernetes policies are unavailable: ${error.message}`;
  };
  const index = await readClusterSummary(operator).catch(onError);
  const configuration = index?.hasDomainRules
    ? (known ?? (await readConfiguration(operator).catch(onError))?.configuration)
    : undefined;
  const ignored = configuration === undefined ? [] : ignoredDomainNames(configuration);
  return {
    policies: index?.policies ?? 0,
    heldReason,
    problems: [...(index?.problems ?? []), ...ignored].map(({ object, message }) => ({
      object,
      message,
    })),
    problemCount: (index?.problemCount ?? 0) + ignored.length,
  };
}
