import { connectionVerdict, type FleetModel, ruleLabel, tunnelsTo } from "@ringwall/analysis";
import type { Configuration } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";

/** A client of NATS, or another server. */
export interface NatsCaller {
  readonly from: string;
  readonly port: number;
}

/** Returns the callers that the rules keep from one of the servers, and the rules that do so. */
export function findDeniedNatsCallers(
  configuration: Configuration,
  model: FleetModel,
  callers: readonly NatsCaller[],
  servers: FleetModel["workloads"],
): { readonly denied: ReadonlySet<string>; readonly causes: ReadonlySet<string> } {
  const denied = new Set<string>();
  const causes = new Set<string>();
  for (const caller of callers) {
    for (const { id: to, addresses } of servers) {
      const query = { ...caller, to, protocol: Protocol.TCP };
      const { by, mode, rules, outbound, inboundDeniedBy, deniedBy } = connectionVerdict(
        configuration,
        model,
        query,
      );
      const isNotAccepted = mode !== "visibility" && rules.length === 0;
      // An agent's own connection is exempt from its node's outbound rules.
      const isNotSent =
        model.hosts.has(caller.from) &&
        outbound?.allowed === false &&
        outbound.mode !== "visibility";
      if (by === "own-host" || !(isNotAccepted || isNotSent)) continue;
      const [tunnel] = tunnelsTo(model.records.get(caller.from), addresses);
      denied.add(tunnel ? `${caller.from} (from ${tunnel.source})` : caller.from);
      const { rule, closedBy = [] } =
        (isNotSent ? outbound.deniedBy : (inboundDeniedBy ?? deniedBy)) ?? {};
      for (const cause of rule === undefined ? closedBy : [ruleLabel(rule)]) causes.add(cause);
    }
  }
  return { denied, causes };
}
