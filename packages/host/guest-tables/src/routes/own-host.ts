/** The chains for guests' calls that pick their own host. host-table/own-endpoints.ts has the shared part. */

import { keepDestinationRules, untranslatedChain } from "@ringwall/host-table";
import {
  baseChain,
  type Chain,
  joinRule,
  OWN_ENDPOINT_LABELS,
  ROUTE_PRIORITIES,
  SET_ADDRESSED_LABEL,
  WAS_EVALUATED,
} from "@ringwall/nftables";
import type { Endpoint } from "@ringwall/routes";

const { mapped, untranslated } = OWN_ENDPOINT_LABELS;

/**
 * Returns the statement that subjects a call to the host's rules. If conntrack has the endpoint's port, the
 * label of a direct call is enough. Otherwise host-table/mapped-calls.ts evaluates it.
 */
export function labelForHost({ port, servicePort }: Endpoint): string {
  return port === servicePort ? SET_ADDRESSED_LABEL : mapped.set;
}

/** The base chains of a table in which a route has an endpoint on this host. */
export const OWN_HOST_CHAINS: readonly Chain[] = [
  // The host's table may be missing, or lack those chains. The call must then reach its input chain.
  baseChain(
    "unevaluated",
    { type: "nat", hook: "prerouting", priority: ROUTE_PRIORITIES.unevaluated },
    [
      `${WAS_EVALUATED} accept comment "evaluated"`,
      ...keepDestinationRules(joinRule(mapped.match, untranslated.set)),
    ],
  ),
  untranslatedChain("prerouting", untranslated.set),
];
