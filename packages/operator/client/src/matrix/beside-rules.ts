/** What gets to or from one workload although its rules deny it, and why. */
import {
  type FleetModel,
  hasNeverEnforced,
  hostOf,
  hostQuarantineOf,
  isEnforcementUnknown,
  notEnforcedReason,
  sharedNodeOf,
} from "@ringwall/analysis";
import type { Configuration } from "@ringwall/policy";
import { NOT_ENFORCING_REASONS } from "@ringwall/problems";
import {
  notEnforcingCause,
  readHostFacts,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import {
  alwaysAcceptPorts,
  exemptText,
  fallbackPorts,
  openFallbacksOf,
  toEveryone,
  unlessDenied,
} from "./always-accept.ts";

const NO_POLICY = "no agent has ever installed a policy here";
const FILE_BACKEND = NOT_ENFORCING_REASONS["file-backend"];
const HOST_OFFLINE = "Its host is offline, so these rules may not be in force.";

/** A workload with its mode, which is empty while it is unknown. */
interface WorkloadMode {
  readonly id: string;
  readonly mode: string;
}

/** True for an agent that filters no packets, unless it belongs to the example. */
export function hasFileBackend(agent: WorkloadStatus | undefined): boolean {
  return notEnforcingCause(agent?.facts) === "file-backend";
}

/** True if nothing blocks what a workload's rules deny. */
export function isUnblocked(
  { records, statuses }: FleetModel,
  { id, mode }: WorkloadMode,
): boolean {
  const status = statuses.get(id);
  return mode !== "enforced" || hasFileBackend(status) || hasNeverEnforced(records.get(id), status);
}

/** Describes the traffic that can reach a workload although no rule allows it. */
export function reachNote(
  configuration: Configuration,
  model: FleetModel,
  { id, mode }: WorkloadMode,
): string {
  if (mode === "") return "";
  const [record, status] = [model.records.get(id), model.statuses.get(id)];
  if (sharedNodeOf(record) !== "") return sharedNodeNote(record);
  if (mode !== "enforced") return `In ${mode} mode, all other traffic is allowed too.`;
  if (hasNeverEnforced(record, status)) {
    return `All other traffic is allowed too: ${notEnforcedReason(status) ?? NO_POLICY}.`;
  }
  if (hasFileBackend(status)) return `All other traffic is allowed too: ${FILE_BACKEND}.`;
  if (isEnforcementUnknown(record, status)) return HOST_OFFLINE;
  if (hostOf(record) !== "") return "Its host always reaches it. All other traffic is denied.";
  if (model.unknown.includes(id)) {
    return "Its always-accept ports are unknown. All other traffic is denied.";
  }
  const always = alwaysAcceptPorts(model.alwaysAccept, [id]);
  const open = always.map((port) => exemptText(port, "from"));
  const fallback = fallbackPorts(openFallbacksOf(configuration)(model), [id]).map(
    (port) => port.target + unlessDenied(port),
  );
  return [
    ...(open.length === 0
      ? []
      : [`Open${toEveryone(always)} (always-accept): ${open.join(", ")}.`]),
    ...(fallback.length === 0
      ? []
      : [`Open until a rule lists it (fallback): ${fallback.join("; ")}.`]),
    "All other traffic is denied.",
  ].join(" ");
}

/** Describes what a workload with outbound rules can send although they deny it. */
export function sendNote(model: FleetModel, { id, mode }: WorkloadMode): string {
  if (mode === "") return "";
  const [record, status] = [model.records.get(id), model.statuses.get(id)];
  if (sharedNodeOf(record) !== "") return sharedNodeNote(record);
  if (mode !== "enforced") return `In ${mode} mode, denied traffic still leaves.`;
  if (hasNeverEnforced(record, status)) {
    return `Denied traffic still leaves: ${notEnforcedReason(status) ?? NO_POLICY}.`;
  }
  if (hasFileBackend(status)) return `Denied traffic still leaves: ${FILE_BACKEND}.`;
  if (hostOf(record) !== "") return isEnforcementUnknown(record, status) ? HOST_OFFLINE : "";
  const { alwaysSend: common, alwaysSendAgent = [], fallbackSend } = readHostFacts(status?.facts);
  if (common === undefined) return "Its always-send ports are unknown.";
  const own = alwaysSendAgent.filter((port) => !common.includes(port));
  const listed = (title: string, ports: readonly string[]) =>
    ports.length === 0 ? [] : [`${title}: ${ports.join(", ")}.`];
  return [
    ...listed("Always sent", common),
    ...listed("From the agent's user", own),
    ...listed("Sent unless an admin rule denies it", fallbackSend),
  ].join(" ");
}

/** Describes what a guest's host does to its traffic besides applying its rules. */
export function hostNote(configuration: Configuration, model: FleetModel, id: string): string {
  const host = model.hosts.get(id);
  if (hostQuarantineOf(configuration, model, id) && !model.isUnfiltered(id))
    return `Its host ${host} is quarantined, which cuts this guest off too.`;
  if (!model.isMasqueraded(id)) return "";
  return `Its host masquerades it, so other hosts allow and deny its connections as those of ${host}, unless a deny names it.`;
}

function sharedNodeNote(record: WorkloadRecord | undefined): string {
  return `These rules do not apply: the pod is on the network of ${sharedNodeOf(record)}.`;
}
