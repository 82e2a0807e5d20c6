import {
  NodeRole,
  Presence,
  type ReportWorkloadRequest,
  type WorkloadRecord,
  WorkloadSource,
} from "@ringwall/wire";
import { REPORT_LIMITS } from "../reports/limits.ts";
import {
  evaluateReport,
  leaseOf,
  presenceOf,
  type ReportContext,
  refused,
  type WriteDecision,
} from "../reports/report.ts";
import { validateWorkloadId } from "../reports/report-check.ts";
import { containerRecord, refuseContainerEdit } from "./container-rules.ts";
import type { HostDirectory } from "./host-directory.ts";
import { evaluatePodAddresses, keepProvisional } from "./pod-addresses.ts";

/** The inputs of a write that may involve a host or a guest. */
export interface WriteContext extends ReportContext {
  readonly hosts: HostDirectory;
}

export function isPod({ source }: Pick<WorkloadRecord, "source">): boolean {
  return source === WorkloadSource.KUBERNETES;
}

/** Evaluates a report from any source, under the rules for pods, guests and their hosts. */
export function evaluateHostedReport(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: WriteContext,
): WriteDecision {
  if (isPod(request)) return evaluatePod(request, existing, context);
  const fromAgent = request.source === WorkloadSource.AGENT;
  if (fromAgent && request.container !== undefined) {
    const guest = containerRecord(request, request.container, existing, context);
    return guest.kind === "refused" ? guest : evaluateHostsReport(request, guest.record, context);
  }
  if (!fromAgent && existing?.container !== undefined) return refuseContainerEdit(existing);
  if (fromAgent && existing !== undefined && existing.host !== "") {
    return evaluateHostsReport(request, existing, context);
  }
  const decision = evaluateReport(request, existing, context);
  if (fromAgent || decision.kind === "refused" || isPod(decision.record)) return decision;
  const instance = request.instance || decision.record.instance;
  const placed = assignHost({ ...decision.record, instance }, request.host, context.hosts);
  return placed.kind === "refused" ? placed : { ...decision, record: placed.record };
}

/** Anyone who can create a pod chooses its id, so a pod never replaces a host or another guest. */
function evaluatePod(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: WriteContext,
): WriteDecision {
  if (existing !== undefined && !isPod(existing) && isInUse(existing, context.hosts)) {
    const how = "rename the pod, or deregister that workload";
    return refused("id-taken", `workload ${request.id} exists and is not a pod; ${how}`);
  }
  const decision = evaluateReport(request, existing, context);
  if (decision.kind === "refused") return decision;
  // The record is new, so it can be completed in place.
  decision.record.node = request.host;
  decision.record.hostNetwork = request.hostNetwork;
  decision.record.clusterPorts = request.clusterPorts;
  decision.record.instance = request.instance;
  return { ...decision, record: keepProvisional(decision.record, existing) };
}

function isInUse(record: WorkloadRecord, hosts: HostDirectory): boolean {
  return (
    record.leased ||
    record.keys.length > 0 ||
    record.host !== "" ||
    record.nodeRole === NodeRole.NODE ||
    hasAdmittedGuests(record.id, hosts)
  );
}

/** Evaluates what a host's agent reports about its guest. The host's subnets apply. */
function evaluateHostsReport(
  request: ReportWorkloadRequest,
  guest: WorkloadRecord,
  context: WriteContext,
): WriteDecision {
  const host = context.hosts.get(guest.host);
  if (host?.keys.includes(request.speaker) !== true) {
    // Gateways retry a conflict, which covers a key that this registrar has not read yet.
    return refused("conflict", `only the agent of ${guest.host} may report its guest ${guest.id}`);
  }
  if (isPod(guest)) return evaluatePodAddresses(request, guest, host, context);
  const decision = evaluateReport(request, { ...guest, subnets: host.subnets }, context);
  if (decision.kind === "refused") return decision;
  const { subnets, container } = guest;
  // Only documents give a container outbounds, whatever its annotations ask for.
  const granted = container && { container, outbounds: [] };
  return { ...decision, record: { ...decision.record, subnets, ...granted } };
}

/** Makes a workload the guest of `host`, as an operator asks. An empty `host` keeps its host. */
export function assignHost(
  record: WorkloadRecord,
  host: string,
  hosts: HostDirectory,
): WriteDecision {
  const { id } = record;
  if ((host || record.host) !== "" && record.keys.length > 0) {
    const how = `a guest has no key. If ${id} has an agent, run \`ringwall agent revoke ${id}\` first`;
    return refused("conflict", `workload ${id} can't have both a host and an agent: ${how}`);
  }
  if (host === "" || host === record.host) return { kind: "record", record, problems: [] };
  const faults = host === id ? [`workload ${id} can't be its own host`] : validateWorkloadId(host);
  if (faults.length > 0) return refused("invalid", faults.join("; "));
  const stored = hosts.get(host);
  if (stored === undefined) {
    return refused("not_found", `host ${host} is not in the registry; join or admit it first`);
  }
  if (stored.host !== "" || isPod(stored)) {
    return refused("conflict", `${host} is a pod or a guest, so it can't be a host`);
  }
  if (record.nodeRole === NodeRole.NODE || hasAdmittedGuests(id, hosts)) {
    return refused("conflict", `${id} is a node or has guests, so it can't be a guest`);
  }
  // The new host has not vouched for what another agent reported.
  const reported =
    record.source === WorkloadSource.AGENT
      ? { addresses: [], rows: [], localAddresses: [], publishedPorts: [] }
      : {};
  return { kind: "record", record: { ...record, ...reported, host }, problems: [] };
}

/** True if a workload has guests other than pods. */
export function hasAdmittedGuests(id: string, hosts: HostDirectory): boolean {
  return hosts.dependents(id).some((each) => !isPod(each));
}

/**
 * Returns the record with the fields that follow from its host's record, or the same object if they
 * are current. A pod is the guest of its node once that has joined as one, unless the pod is on
 * the node's network or has an agent of its own. Any other guest has no lease, and is as present as its host.
 */
export function followHost(record: WorkloadRecord, hosts: HostDirectory): WorkloadRecord {
  if (record.host === "" && record.node === "") return record;
  if (isPod(record)) {
    const needsHost = record.keys.length === 0 && !record.hostNetwork;
    const isHosted = needsHost && hosts.get(record.node)?.nodeRole === NodeRole.NODE;
    const host = isHosted ? record.node : "";
    return host === record.host ? record : { ...record, host };
  }
  const host = hosts.get(record.host);
  const presence = presenceOf(host ? leaseOf(host) : Presence.EXPIRED, record.draining);
  // Silence concerns only routes, so a guest that serves nothing need not be rewritten for it.
  const silence = record.rows.length > 0 ? host?.silence : undefined;
  const isCurrent = presence === record.presence && silence === record.silence && !record.leased;
  if (isCurrent) return record;
  const hasBegun = silence !== undefined && record.silence === undefined;
  const unheardUnixMs = hasBegun ? host?.unheardUnixMs : record.unheardUnixMs;
  return { ...record, presence, silence, unheardUnixMs, leased: false };
}

/** Returns why a guest's record can't be stored, if it can't. */
export function guestFault({ id, host, addresses }: WorkloadRecord): string | undefined {
  const most = REPORT_LIMITS.guestAddresses;
  return host !== "" && addresses.length > most
    ? `guest ${id} has ${addresses.length} addresses, at most ${most} are allowed`
    : undefined;
}
