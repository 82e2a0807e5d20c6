import { OperatorError } from "@ringwall/basics";
import { type Configuration, ignoredDomainNames } from "@ringwall/policy";
import { readClusterSummary } from "../cluster-policies.ts";
import { count } from "../count.ts";
import type { Operator } from "../operator.ts";
import type { FleetSummary } from "../summaries.ts";
import { readConfiguration } from "../tree.ts";
import { createIssue, type StatusIssue } from "./status-issue.ts";

/** The state of the Kubernetes policies that the configuration follows. */
export interface ClusterStatus {
  readonly policies: number;
  /** Why pods in scope keep their version; empty if they do not. */
  readonly heldReason: string;
  /** The first of the policies that were not translated exactly. */
  readonly problems: readonly { readonly object: string; readonly message: string }[];
  readonly problemCount: number;
}

/**
 * Returns undefined if the configuration has no KubernetesPolicies document. Reads the configuration
 * only if it is needed and not `known`.
 */
export async function readClusterStatus(
  operator: Operator,
  fleet: Omit<FleetSummary, "kept">,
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

export function clusterIssues(status: ClusterStatus | undefined): StatusIssue[] {
  if (status === undefined) return [];
  const { heldReason, problems, problemCount } = status;
  if (heldReason !== "") {
    const text = "pods in scope keep their version, and new ones get none,";
    return [createIssue("pods-held", "", text, `because ${heldReason}`.split(/(?<=[:;]) /))];
  }
  const more = problemCount - problems.length;
  const rest = `and ${count(more, "more problem")}; see the registrar's log`;
  return [
    ...problems.map(({ object, message }) => createIssue("cluster-policy", object, message)),
    ...(more > 0 ? [createIssue("cluster-policy", "", rest)] : []),
  ];
}
