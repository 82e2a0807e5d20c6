import { type ConnectionExplanation, explainConnection } from "@ringwall/analysis";
import { hasPorts } from "@ringwall/policy";
import {
  AgentState,
  type Protocol,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { alwaysAcceptOf, containsPort, unknownPortsText } from "./always-accept.ts";
import type { FleetSnapshot } from "./fleet.ts";

/** What happens to a connection, by the rules and by what the destination's agent reports. */
export interface ConnectionVerdict extends Omit<ConnectionExplanation, "by"> {
  /**
   * Why it passes, or `none`. `always-accept`: the agent keeps the port open. `no-agent`: the rules
   * would deny it, but no agent has ever installed a policy on the destination.
   */
  readonly by: ConnectionExplanation["by"] | "always-accept" | "no-agent";
  /** True if the port is open to everyone, even if a rule allows it too. Null if that is unknown. */
  readonly alwaysAccept: boolean | null;
  /** Caveats about the destination's agent, one sentence each. */
  readonly notes: readonly string[];
}

/** A connection from a workload or an address to a workload. */
export interface ConnectionQuery {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  readonly protocol: Protocol;
}

/** Explains a connection. `status` is the destination's, if a gateway has one. Throws ExplainError. */
export function connectionVerdict(
  estate: FleetSnapshot,
  status: WorkloadStatus | undefined,
  { from, to, port, protocol }: ConnectionQuery,
): ConnectionVerdict {
  const workloads = estate.workloads.map(({ workload }) => workload);
  const explained = explainConnection(estate.configuration, workloads, from, to, port, protocol);
  const isDenied = !explained.allowed;
  const ports = alwaysAcceptOf(status);
  if (hasNeverEnforced(estate.records.get(to), status)) {
    const why = `no agent has ever installed a policy on ${to}`;
    if (!isDenied) return { ...explained, alwaysAccept: false, notes: [why] };
    const rules = "the rules would deny it, but nothing enforces them";
    return {
      ...explained,
      allowed: true,
      by: "no-agent",
      alwaysAccept: false,
      reason: `passes: ${rules}: ${why}`,
      notes: [rules, why],
    };
  }
  if (ports !== undefined && containsPort(ports, protocol, port)) {
    const why = `the port is open to everyone: it is an always-accept port of ${to}`;
    const open = { ...explained, allowed: true, alwaysAccept: true, uncovered: [], notes: [why] };
    return explained.by === "rule"
      ? { ...open, reason: `${explained.reason}; ${why}` }
      : { ...open, by: "always-accept", reason: `passes: ${why}` };
  }
  if (explained.mode !== "enforced" && explained.uncovered.length > 0) {
    const note = `addresses that no rule allows pass too: ${explained.mode} mode denies nothing`;
    return { ...explained, alwaysAccept: ports === undefined ? null : false, notes: [note] };
  }
  const isUnknown = ports === undefined && hasPorts(protocol);
  const notes = [
    ...(isUnknown ? [unknownPortsText([to])] : []),
    ...(status?.facts.backend === "file"
      ? [`the agent of ${to} only writes its rules to a file (--backend file)`]
      : []),
  ];
  return { ...explained, alwaysAccept: isUnknown ? null : false, notes: isDenied ? notes : [] };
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
