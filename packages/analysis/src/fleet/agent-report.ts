/** How the agent at one end of a connection departs from that end's rules. */
import { ALL_PORTS, formatTargets, type PortRange } from "@ringwall/policy";
import { decodeReason, icmpPorts, Protocol, protocolHasPorts, StatusReason } from "@ringwall/wire";
import type { TrafficQuery } from "../explain/connection-paths.ts";
import { hasNeverEnforced, isEnforcementUnknown, notEnforcedReason } from "./enforcement.ts";
import { type FleetModel, unknownPortsText } from "./fleet-model.ts";

export type End = "source" | "destination";

/** The reason why one end lets a connection through whatever its rules say. */
export interface Exemption {
  readonly by: "always-accept" | "always-send" | "no-agent";
  readonly why: string;
}

export interface AgentReport {
  readonly end: End;
  readonly exemption?: Exemption;
  /** True if the end may not apply its current rules. */
  readonly isInDoubt?: boolean;
  /** These matter only if the rules deny the connection. */
  readonly caveats: readonly string[];
}

/** Reports how the agent that enforces the workload `id` treats some traffic. */
export function agentReport(
  fleet: FleetModel,
  end: End,
  id: string,
  traffic: TrafficQuery,
): AgentReport {
  const [record, status] = [fleet.records.get(id), fleet.statuses.get(id)];
  const exempt = (by: Exemption["by"], why: string) => ({
    end,
    exemption: { by, why },
    caveats: [],
  });
  if (hasNeverEnforced(record, status)) {
    const reason = notEnforcedReason(status);
    return exempt(
      "no-agent",
      reason ? `${id}: ${reason}` : `no agent has ever installed a policy on ${id}`,
    );
  }
  const ports = (end === "source" ? fleet.alwaysSend : fleet.alwaysAccept).get(id);
  const open = exemptPart(ports, traffic);
  if (open !== undefined) {
    return end === "source"
      ? exempt("always-send", `${open} is always let out: it is an always-send port of ${id}`)
      : exempt(
          "always-accept",
          `${open} is open to everyone: it is an always-accept port of ${id}`,
        );
  }
  if (isEnforcementUnknown(record, status)) {
    const caveat = `${record?.host}, the host of ${id}, is offline, so this may still pass`;
    return { end, isInDoubt: true, caveats: [caveat] };
  }
  const isInDoubt = decodeReason(status).reason === StatusReason.AGENT_TOO_OLD;
  if (fleet.hosts.has(id)) return { end, isInDoubt, caveats: [] };
  const caveats: string[] = [];
  if (isInDoubt) {
    caveats.push(`the agent of ${id} is too old for these rules, so this may still pass`);
  } else if (status?.facts.backend === "file") {
    caveats.push(`the agent of ${id} only writes its rules to a file (--backend file)`);
  }
  if (end === "destination") {
    if (ports === undefined) caveats.unshift(unknownPortsText([id]));
  } else if (ports === undefined) {
    caveats.push(`${id} has not reported always-send ports: its agent is offline or too old`);
  } else if (exemptPart(fleet.agentSends.get(id), traffic) !== undefined) {
    caveats.push(`processes of the agent's user on ${id} can always send to this port`);
  }
  return { end, isInDoubt, caveats };
}

/** True if one of the ranges has some traffic in common with `range`. */
export function overlaps(ranges: readonly PortRange[], range: PortRange): boolean {
  const isAnyOf = (any: PortRange, { protocol }: PortRange) =>
    any.protocol === Protocol.ANY && any.except?.includes(protocol) !== true;
  return ranges.some(
    (each) =>
      isAnyOf(each, range) ||
      isAnyOf(range, each) ||
      (each.protocol === range.protocol && each.start <= range.end && range.start <= each.end),
  );
}

/** Names the part of the traffic in question that an agent exempts. Undefined if there is none. */
function exemptPart(
  exempt: readonly PortRange[] | undefined,
  { protocol, port, icmpTypes }: TrafficQuery,
): string | undefined {
  const types = icmpTypes === undefined ? [ALL_PORTS] : icmpPorts(icmpTypes);
  const spans = protocol === Protocol.ICMP ? types : [{ start: port, end: port }];
  const asked = spans.map((span) => ({ protocol, ...span }));
  const found = (exempt ?? []).filter((range) => overlaps(asked, range));
  if (found.length === 0) return undefined;
  return protocolHasPorts(protocol) ? "the port" : formatTargets(found);
}
