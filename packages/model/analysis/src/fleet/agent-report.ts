/** How the agent at one end of a connection departs from that end's rules. */
import { ALL_PORTS, formatTargets, type PortRange } from "@ringwall/policy";
import { icmpPorts, notEnforcingCause, Protocol, protocolHasPorts } from "@ringwall/wire";
import type { TrafficQuery } from "../explain/connection-paths.ts";
import { agentDoubt, fileBackendGap } from "./agent-doubt.ts";
import { hasNoPolicy, noPolicyText } from "./enforcement.ts";
import { unknownPortsText } from "./fleet-model.ts";
import { bypassAt, type End, type Question } from "./question.ts";
import type { Exemption, GapKind, VerdictGap } from "./verdict.ts";

/** The destination ports of the DHCP and DHCPv6 messages that a client sends and receives. */
const DHCP_PORTS: Readonly<Record<End, readonly number[]>> = {
  source: [67, 547],
  destination: [68, 546],
};

export interface AgentReport {
  readonly end: End;
  readonly exemption?: Exemption;
  /** True if the end may not apply its current rules. */
  readonly isInDoubt?: boolean;
  /** These matter only if the rules deny the connection. */
  readonly gaps: readonly VerdictGap[];
}

/** Reports how the agent that enforces the workload `id` treats some traffic. */
export function agentReport(question: Question, end: End, id: string): AgentReport {
  const { fleet } = question;
  const [record, status] = [fleet.records.get(id), fleet.statuses.get(id)];
  const exempt = (by: Exemption["by"], why: string) => ({
    end,
    exemption: { by, why },
    gaps: [],
  });
  const gap = (kind: GapKind, message: string): VerdictGap => ({ kind, workload: id, message });
  const bypass = bypassAt(question, end, id);
  // The host cannot tell whether the packets really skip the rules, so this is a gap too.
  if (bypass !== undefined) return { ...exempt("no-agent", bypass.message), gaps: [bypass] };
  const { problem, hasOtherAddresses } = fleet.guests.get(id) ?? {};
  const isByName = id === (end === "source" ? question.from : question.to);
  if (problem && hasOtherAddresses && isByName) return { end, isInDoubt: true, gaps: [problem] };
  if (hasNoPolicy(record, status)) return exempt("no-agent", noPolicyText(id));
  const ports = (end === "source" ? fleet.alwaysSend : fleet.alwaysAccept).get(id);
  const open = exemptPart(ports, question);
  if (open !== undefined) {
    return end === "source"
      ? exempt("always-send", `${open} is always let out: it is an always-send port of ${id}`)
      : exempt(
          "always-accept",
          `${open} is open to everyone: it is an always-accept port of ${id}`,
        );
  }
  const doubt = agentDoubt(fleet, id);
  const isInDoubt = doubt !== undefined;
  const gaps = isInDoubt ? [doubt] : [];
  const add = (kind: GapKind, message: string) => gaps.push(gap(kind, message));
  if (notEnforcingCause(status?.facts) === "example") gaps.push(fileBackendGap(id));
  if (question.protocol === Protocol.UDP && DHCP_PORTS[end].includes(question.port))
    add("dhcp", `the DHCP messages that keep the lease of ${id} pass whatever its rules say`);
  if (fleet.hosts.has(id)) return { end, isInDoubt, gaps };
  if (end === "destination") {
    if (ports === undefined) gaps.unshift(gap("ports-unknown", unknownPortsText([id])));
  } else if (ports === undefined) {
    add(
      "ports-unknown",
      `${id} has not reported always-send ports: its agent is offline, or does not support that`,
    );
  } else if (exemptPart(fleet.agentSends.get(id), question) !== undefined) {
    add("agent-traffic", `processes of the agent's user on ${id} can always send to this port`);
  }
  return { end, isInDoubt, gaps };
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
