import { OperatorError } from "@ringwall/basics";
import {
  count,
  type FleetSummary,
  type Operator,
  readClusterSummary,
  readConfiguration,
} from "@ringwall/client";
import { type Configuration, clusterHoldReason, ignoredDomainNames } from "@ringwall/policy";
import type { Out } from "./out.ts";

/** The state of the Kubernetes policies that the configuration follows. */
export interface ClusterStatus {
  readonly policies: number;
  /** Why pods in scope keep their version; empty if they do not. */
  readonly heldReason: string;
  /** The first of the policies that were not translated exactly. */
  readonly problems: readonly { readonly object: string; readonly message: string }[];
  readonly problemCount: number;
}

/** Warns if an answer is computed without the cluster's current policies. */
export function warnIfClusterHeld(out: Out, configuration: Configuration): void {
  const reason = clusterHoldReason(configuration);
  if (reason !== undefined) out.warn(`answers for pods may be wrong, because ${reason}`);
}

/** Returns undefined if the configuration has no KubernetesPolicies document. */
export async function readClusterStatus(
  operator: Operator,
  fleet: Omit<FleetSummary, "kept">,
): Promise<ClusterStatus | undefined> {
  if (!fleet.followsCluster) return undefined;
  let heldReason = fleet.clusterHoldReason;
  const onError = (error: unknown): undefined => {
    if (!(error instanceof OperatorError)) throw error;
    heldReason ||= `the Kubernetes policies are unavailable: ${error.message}`;
  };
  const index = await readClusterSummary(operator).catch(onError);
  const tree = index?.hasDomainRules ? await readConfiguration(operator).catch(onError) : undefined;
  const ignored = tree === undefined ? [] : ignoredDomainNames(tree.configuration);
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

/** Formats the state for `ringwall status`. */
export function clusterStatusLines({ paint }: Out, status: ClusterStatus): string[] {
  const { policies, heldReason, problems, problemCount } = status;
  if (heldReason !== "") {
    return [
      paint.red("pods in scope keep their version, and new ones get none,"),
      ...`because ${heldReason}`.split(/(?<=[:;]) /),
    ];
  }
  const more = problemCount - problems.length;
  return [
    `following ${policies} network ${policies === 1 ? "policy" : "policies"}`,
    ...problems.map(({ object, message }) => paint.yellow(`${object}: ${message}`)),
    ...(more > 0 ? [`and ${count(more, "more problem")}; see the registrar's log`] : []),
  ];
}
