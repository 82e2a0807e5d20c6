/** How the agent at one end of a connection departs from that end's rules. */
import { notEnforcingCause, Protocol } from "@ringwall/wire";
import type { UsedExemption } from "../explain/explanation.ts";
import { agentDoubt, fileBackendGap } from "./agent-doubt.ts";
import { hasNoPolicy, noPolicyText } from "./enforcement.ts";
import { coveringRanges, describeExemption } from "./exempt-traffic.ts";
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

/** Reports how the agent that enforces the workload `id` treats some traffic. `used` is the entry that lets it through. */
export function agentReport(
  question: Question,
  end: End,
  id: string,
  used?: UsedExemption,
): AgentReport {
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
  if (used !== undefined) return { end, exemption: describeExemption(question, used), gaps: [] };
  const ports = (end === "source" ? fleet.alwaysSend : fleet.alwaysAccept).get(id);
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
  } else if (coveringRanges(fleet.agentSends.get(id), question, end).length > 0) {
    add("agent-traffic", `processes of the agent's user on ${id} can always send to this port`);
  }
  return { end, isInDoubt, gaps };
}
