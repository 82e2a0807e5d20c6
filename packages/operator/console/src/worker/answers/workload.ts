import {
  hasNeverEnforced,
  hostOf,
  hostQuarantineOf,
  isEnforcementUnknown,
  notEnforcedReason,
  sharedNodeOf,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  alwaysAcceptPorts,
  changeLines,
  type Operator,
  readPolicy,
  ruleNames,
  unregisteredAgentViews,
  unwrapResponse,
  workloadViews,
} from "@ringwall/client";
import { findQuarantines } from "@ringwall/policy";
import { NOT_ENFORCING_REASONS } from "@ringwall/problems";
import { RuleDirection, readHostFacts, type WorkloadRecord } from "@ringwall/wire";
import type { Loadable, VersionRow, WorkloadAnswer } from "../../shared/workloads.ts";
import { problemOf } from "../cached-value.ts";
import { type FleetMember, type FleetView, hasFileBackend, rowOf } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";
import { ruleRows } from "./rule-rows.ts";
import { workloadRoutes } from "./workload-routes.ts";

const NO_POLICY = "no agent has ever installed a policy here";
const FILE_BACKEND = NOT_ENFORCING_REASONS["file-backend"];
const HOST_OFFLINE = "Its host is offline, so these rules may not be in force.";

/**
 * Returns a workload's details, or undefined while loading. Throws OperatorError for an unknown id.
 */
export async function workloadAnswer(
  operator: Operator,
  live: LiveFleet,
  fleetView: FleetView,
  id: string,
): Promise<WorkloadAnswer | undefined> {
  const { estate, members } = fleetView;
  if (estate === undefined || members === undefined) return undefined;
  if (live.isReading) return undefined;
  const member = members.find((each) => each.id === id);
  if (member === undefined) {
    throw new OperatorError("refused", `workload "${id}" does not exist`, {
      hint: "it may have been removed; check the workload list",
    });
  }
  const status = fleetView.statusOf(id);
  const statuses = status === undefined ? [] : [status];
  const only = estate.workloads.filter(
    ({ workload }) => workload.id === id || workload.id === sharedNodeOf(estate.records.get(id)),
  );
  const view = [
    ...workloadViews({ ...estate, workloads: only }, statuses),
    ...unregisteredAgentViews(estate, statuses),
  ].find((each) => each.id === id);
  const record = estate.records.get(id);
  const [policy, routes, versions] = await Promise.all([
    load(async () => (await readPolicy(operator, id, 0n)).policy),
    load(async () => workloadRoutes(fleetView, member.effective)),
    load(async () => versionRows(operator, fleetView, id)),
  ]);
  return {
    row: rowOf(member),
    host: hostOf(record) || sharedNodeOf(record),
    labels: view?.labels ?? [],
    modeSource: view?.modeSource ?? "",
    keptThough: view?.keptThough ?? "",
    reachNote: reachNote(fleetView, member),
    hostNote: hostNote(fleetView, id),
    sendNote: sendNote(fleetView, member),
    isQuarantined: findQuarantines(estate.configuration).some(({ workload }) => workload === id),
    services: (record?.rows ?? []).map(({ service, port, ports }) => ({
      service,
      ports: [...new Set(port === 0 ? ports : [port, ...ports])].join(", "),
    })),
    facts: Object.entries({
      presence: view?.presence ?? "",
      source: view?.source ?? "",
      namespace: view?.namespace ?? "",
      ...view?.attributes,
      agent: view?.agent ?? "",
      ...view?.facts,
    }).flatMap(([name, value]) =>
      value === "" ? [] : [[name.replaceAll("_", " "), value] as const],
    ),
    rules: mapLoadable(policy, (found) =>
      ruleRows(fleetView, found, RuleDirection.INBOUND, fleetView.model.hosts.has(id)),
    ),
    outbound: mapLoadable(policy, (found) => ruleRows(fleetView, found, RuleDirection.OUTBOUND)),
    routes,
    versions,
  };
}

/** Describes the traffic that can reach a workload although no rule allows it. */
export function reachNote(
  fleetView: FleetView,
  { id, mode }: Pick<FleetMember, "id" | "mode">,
): string {
  if (mode === "") return "";
  const [record, status] = [fleetView.estate?.records.get(id), fleetView.statusOf(id)];
  if (sharedNodeOf(record) !== "") return sharedNodeNote(record);
  if (mode !== "enforced") return `In ${mode} mode, all other traffic is allowed too.`;
  if (hasNeverEnforced(record, status)) {
    return `All other traffic is allowed too: ${notEnforcedReason(status) ?? NO_POLICY}.`;
  }
  if (hasFileBackend(status)) return `All other traffic is allowed too: ${FILE_BACKEND}.`;
  if (isEnforcementUnknown(record, status)) return HOST_OFFLINE;
  if (hostOf(record) !== "") return "Its host always reaches it. All other traffic is denied.";
  const { model } = fleetView;
  if (model.unknown.includes(id)) {
    return "Its always-accept ports are unknown. All other traffic is denied.";
  }
  const open = alwaysAcceptPorts(model.alwaysAccept, [id]).map(({ target }) => target);
  return open.length === 0
    ? "All other traffic is denied."
    : `Open to everyone (always-accept): ${open.join(", ")}. All other traffic is denied.`;
}

/** Describes what a workload with outbound rules can send although they deny it. */
export function sendNote(
  fleetView: FleetView,
  { id, mode }: Pick<FleetMember, "id" | "mode">,
): string {
  if (mode === "") return "";
  const [record, status] = [fleetView.estate?.records.get(id), fleetView.statusOf(id)];
  if (sharedNodeOf(record) !== "") return sharedNodeNote(record);
  if (mode !== "enforced") return `In ${mode} mode, denied traffic still leaves.`;
  if (hasNeverEnforced(record, status)) {
    return `Denied traffic still leaves: ${notEnforcedReason(status) ?? NO_POLICY}.`;
  }
  if (hasFileBackend(status)) return `Denied traffic still leaves: ${FILE_BACKEND}.`;
  if (hostOf(record) !== "") return isEnforcementUnknown(record, status) ? HOST_OFFLINE : "";
  const { alwaysSend: common, alwaysSendAgent = [] } = readHostFacts(status?.facts);
  if (common === undefined) return "Its always-send ports are unknown.";
  const own = alwaysSendAgent.filter((port) => !common.includes(port));
  const listed = (title: string, ports: readonly string[]) =>
    ports.length === 0 ? [] : [`${title}: ${ports.join(", ")}.`];
  return [...listed("Always sent", common), ...listed("From the agent's user", own)].join(" ");
}

/** Describes what a guest's host does to its traffic besides applying its rules. */
function hostNote({ estate, model }: FleetView, id: string): string {
  const host = model.hosts.get(id);
  if (estate && hostQuarantineOf(estate.configuration, model, id) && !model.isUnfiltered(id))
    return `Its host ${host} is quarantined, which cuts this guest off too.`;
  if (!model.isMasqueraded(id)) return "";
  return `Its host masquerades it, so other hosts allow and deny its connections as those of ${host}.`;
}

function sharedNodeNote(record: WorkloadRecord | undefined): string {
  return `These rules do not apply: the pod is on the network of ${sharedNodeOf(record)}.`;
}

async function load<Value>(read: () => Promise<Value>): Promise<Loadable<Value>> {
  try {
    return { state: "known", value: await read() };
  } catch (error) {
    return { state: "problem", problem: problemOf(error) };
  }
}

function mapLoadable<From, To>(from: Loadable<From>, map: (value: From) => To): Loadable<To> {
  return from.state === "known" ? { state: "known", value: map(from.value) } : from;
}

async function versionRows(
  operator: Operator,
  fleetView: FleetView,
  workload: string,
): Promise<VersionRow[]> {
  const verb = "policy.history";
  const request = { workload, limit: 0 };
  const { entries } = unwrapResponse(verb, await operator.call(verb, request));
  const names =
    fleetView.estate === undefined ? new Map() : ruleNames(fleetView.estate.configuration);
  return entries.map(({ version, timeUnixMs, inputs, changes, note }) => ({
    version: Number(version),
    timeUnixMs: Number(timeUnixMs),
    commit: Number(inputs?.configSequence ?? 0n),
    changes: changeLines(changes, names),
    note,
  }));
}
