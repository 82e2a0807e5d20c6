import { type ConnectionExplanation, explainConnection } from "@ringwall/analysis";
import { ALL_PORTS, formatTargets, type PortRange } from "@ringwall/policy";
import {
  AgentState,
  icmpPorts,
  Protocol,
  protocolHasPorts,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { alwaysAcceptOf, alwaysSendOf, overlaps, unknownPortsText } from "./always-accept.ts";
import type { ConnectionQuery } from "./connection-query.ts";
import type { FleetSnapshot } from "./fleet.ts";

export type { ConnectionQuery } from "./connection-query.ts";

/** What happens to a connection, by the rules and by what the agents of its ends report. */
export interface ConnectionVerdict extends Omit<ConnectionExplanation, "by"> {
  /**
   * Why it passes, or `none`. `always-accept` and `always-send`: an agent keeps the port open.
   * `no-agent`: the rules would deny it, but no agent has ever installed a policy on that end.
   */
  readonly by: ConnectionExplanation["by"] | "always-accept" | "always-send" | "no-agent";
  /** True if the port is open to everyone, even if a rule allows it too. Null if that is unknown. */
  readonly alwaysAccept: boolean | null;
  /** Present if it is denied only at ends whose agent is too old to install the current rules. */
  readonly mayPass?: true;
  /** Caveats about the agents, one sentence each. */
  readonly notes: readonly string[];
}

/** The reason why one end lets a connection through whatever its rules say. */
interface Exemption {
  readonly end: "source" | "destination";
  readonly by: "always-accept" | "always-send" | "no-agent";
  readonly why: string;
}

/** What an agent reports about a connection. `caveats` matter only if the rules deny it. */
interface AgentReport {
  readonly exemption?: Exemption;
  readonly caveats: readonly string[];
}

/**
 * Explains a connection. `status` is that of the workload `to`, if a gateway has one. `statusOf`
 * supplies those of the source and of a destination given by address. Throws ExplainError.
 */
export function connectionVerdict(
  fleet: FleetSnapshot,
  status: WorkloadStatus | undefined,
  query: ConnectionQuery,
  statusOf: (id: string) => WorkloadStatus | undefined = () => undefined,
): ConnectionVerdict {
  const { from, to, port, protocol, icmpTypes } = query;
  const workloads = fleet.workloads.map(({ workload }) => workload);
  const explain = (unfiltered: readonly Exemption["end"][] = []) =>
    explainConnection(fleet.configuration, workloads, from, to, port, protocol, {
      icmpTypes,
      unfiltered,
    });
  const explained = explain();
  const { destination = to, outbound } = explained;
  const theirs = destination === null ? undefined : (status ?? statusOf(destination));
  const receiver =
    destination === null ? undefined : receiverReport(fleet, destination, theirs, query);
  const isSendDenied =
    outbound !== undefined &&
    (explained.by !== "rule" || outbound.uncovered.length > 0) &&
    outbound.deniedBy !== undefined;
  const sender = isSendDenied
    ? senderReport(fleet, outbound.workload, statusOf(outbound.workload), query)
    : undefined;
  const exemptions = [sender?.exemption, receiver?.exemption].flatMap((each) => each ?? []);
  const isAccepted = receiver?.exemption?.by === "always-accept";
  const isUnknown = receiver !== undefined && !receiver.exemption && !alwaysAcceptOf(theirs);
  const verdict = { ...explained, alwaysAccept: isUnknown ? null : isAccepted };
  const notes = exemptions.map(({ why }) => why);
  if (explained.by === "rule") {
    if (isAccepted) {
      const uncovered = outbound === undefined ? [] : explained.uncovered;
      return { ...verdict, uncovered, notes, reason: `${explained.reason}; ${notes.join("; ")}` };
    }
    if (notes.length === 0 && explained.mode !== "enforced" && explained.uncovered.length > 0) {
      notes.push(`addresses that no rule allows pass too: ${explained.mode} mode denies nothing`);
    }
    return { ...verdict, notes };
  }
  const passes =
    explained.allowed ||
    (exemptions.length > 0 && explain(exemptions.map(({ end }) => end)).allowed);
  if (!passes) {
    const caveats = [sender, receiver].flatMap((each) => each?.caveats ?? []);
    const frozen = [
      ...(outbound && isFrozen(statusOf(outbound.workload)) ? (["source"] as const) : []),
      ...(isFrozen(theirs) ? (["destination"] as const) : []),
    ];
    const mayPass =
      frozen.length > 0 && explain([...frozen, ...exemptions.map(({ end }) => end)]).allowed;
    return { ...verdict, ...(mayPass && { mayPass }), notes: [...notes, ...caveats] };
  }
  // The source's exemption comes first, and is present only if its rules deny the connection.
  const by = exemptions.find((each) => each.by !== "no-agent" || !explained.allowed)?.by;
  if (by === undefined) return { ...verdict, notes };
  if (by === "no-agent") notes.unshift("the rules would deny it, but nothing enforces them");
  const reason = `passes: ${notes.join(by === "no-agent" ? ": " : "; ")}`;
  return { ...verdict, allowed: true, by, uncovered: [], reason, notes };
}

function receiverReport(
  fleet: FleetSnapshot,
  id: string,
  status: WorkloadStatus | undefined,
  query: ConnectionQuery,
): AgentReport {
  const end = "destination";
  if (hasNeverEnforced(fleet.records.get(id), status)) return withoutAgent(end, id);
  const ports = alwaysAcceptOf(status);
  const open = exemptPart(ports, query);
  if (open !== undefined) {
    const why = `${open} is open to everyone: it is an always-accept port of ${id}`;
    return { exemption: { end, by: "always-accept", why }, caveats: [] };
  }
  return {
    caveats: [...(ports ? [] : [unknownPortsText([id])]), ...enforcementCaveats(id, status)],
  };
}

function senderReport(
  fleet: FleetSnapshot,
  id: string,
  status: WorkloadStatus | undefined,
  query: ConnectionQuery,
): AgentReport {
  const end = "source";
  if (hasNeverEnforced(fleet.records.get(id), status)) return withoutAgent(end, id);
  const ports = alwaysSendOf(status);
  const open = exemptPart(ports, query);
  if (open !== undefined) {
    const why = `${open} is always let out: it is an always-send port of ${id}`;
    return { exemption: { end, by: "always-send", why }, caveats: [] };
  }
  const caveats = enforcementCaveats(id, status);
  if (ports === undefined) {
    caveats.push(`${id} has not reported always-send ports: its agent is offline or too old`);
  } else if (exemptPart(alwaysSendOf(status, "agent"), query) !== undefined) {
    caveats.push(`processes of the agent's user on ${id} can always send to this port`);
  }
  return { caveats };
}

function withoutAgent(end: Exemption["end"], id: string): AgentReport {
  const why = `no agent has ever installed a policy on ${id}`;
  return { exemption: { end, by: "no-agent", why }, caveats: [] };
}

function isFrozen(status: WorkloadStatus | undefined): boolean {
  return status?.detail.startsWith("agent too old") === true;
}

function enforcementCaveats(id: string, status: WorkloadStatus | undefined): string[] {
  if (isFrozen(status)) {
    return [`the agent of ${id} is too old for these rules, so this may still pass`];
  }
  if (status?.facts.backend !== "file") return [];
  return [`the agent of ${id} only writes its rules to a file (--backend file)`];
}

/** Names the part of the traffic in question that an agent exempts. Undefined if there is none. */
function exemptPart(
  exempt: readonly PortRange[] | undefined,
  { protocol, port, icmpTypes }: ConnectionQuery,
): string | undefined {
  const types = icmpTypes === undefined ? [ALL_PORTS] : icmpPorts(icmpTypes);
  const spans = protocol === Protocol.ICMP ? types : [{ start: port, end: port }];
  const asked = spans.map((span) => ({ protocol, ...span }));
  const found = (exempt ?? []).filter((range) => overlaps(asked, range));
  if (found.length === 0) return undefined;
  return protocolHasPorts(protocol) ? "the port" : formatTargets(found);
}

/**
 * True if no agent has ever installed a policy on the workload. Gateways forget offline agents when
 * they restart, so without a session the registry's record of an agent decides.
 */
export function hasNeverEnforced(
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): boolean {
  if (status === undefined || status.session === 0n) return record?.leased !== true;
  // A held agent runs a policy that the control plane does not know.
  const hasPolicy = status.ackedVersion > 0n || status.ackedDigest.length > 0;
  return !hasPolicy && status.state !== AgentState.HELD;
}
