import { namedNodeRoute, nodeRoutes, withNodeRoutes } from "@ringwall/rendered";
import { type Operator, unwrapResponse } from "./operator.ts";
import { type PolicyReading, readPolicy } from "./policy.ts";

/** A policy with the routes that it takes from its node. `answer` describes it without them. */
export interface JoinedPolicy extends PolicyReading {
  /** The policy that they come from. Absent if it takes none. */
  readonly node?: { readonly id: string; readonly version: bigint };
  /** The names of those that the node's policy lacks. */
  readonly missingRoutes: readonly string[];
}

/** Like `readPolicy`, but adds the routes that a pod's policy names, from its node's latest policy. */
export async function readJoinedPolicy(
  operator: Operator,
  workload: string,
  version: bigint,
): Promise<JoinedPolicy> {
  const own = await readPolicy(operator, workload, version);
  const names = own.policy.outboundRoutes.flatMap((route) => namedNodeRoute(route) ?? []);
  if (names.length === 0) return { ...own, missingRoutes: [] };
  const listed = await operator.call("workload.list", { filter: { ids: [workload] } });
  const id = unwrapResponse("workload.list", listed).workloads[0]?.host;
  if (!id) return { ...own, missingRoutes: names };
  const { policy } = await readPolicy(operator, id, 0n);
  const routes = nodeRoutes(policy);
  return {
    answer: own.answer,
    policy: withNodeRoutes(own.policy, routes),
    node: { id, version: policy.version },
    missingRoutes: names.filter((name) => !routes.has(name)),
  };
}
