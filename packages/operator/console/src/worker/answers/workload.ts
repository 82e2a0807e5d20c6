import { OperatorError } from "@ringwall/basics";
import {
  changeLines,
  hostNote,
  hostOf,
  type Operator,
  reachNote,
  readPolicy,
  readVersionRuleNames,
  ruleNames,
  sendNote,
  sharedNodeOf,
  unregisteredAgentViews,
  unwrapResponse,
  workloadViews,
} from "@ringwall/client";
import { quarantineText } from "@ringwall/problems";
import { RuleDirection } from "@ringwall/wire";
import type { Loadable, VersionRow, WorkloadAnswer } from "../../shared/workloads.ts";
import { problemOf } from "../cached-value.ts";
import { type FleetView, rowOf } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";
import { ruleRows } from "./rule-rows.ts";
import { workloadRoutes } from "./workload-routes.ts";

/** Names for the agents' facts whose own would mislead. */
const FACT_NAMES: ReadonlyMap<string, string> = new Map([["quarantine", "if quarantined"]]);

/**
 * Returns a workload's details, or undefined while loading. Throws OperatorError for an unknown id.
 */
export async function workloadAnswer(
  operator: Operator,
  live: LiveFleet,
  fleetView: FleetView,
  id: string,
): Promise<WorkloadAnswer | undefined> {
  live.workloads.throwIfUnread();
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
    reachNote: reachNote(estate.configuration, fleetView.model, member),
    hostNote: hostNote(estate.configuration, fleetView.model, id),
    sendNote: sendNote(fleetView.model, member),
    quarantine: member.isQuarantined ? quarantineText(status) : "",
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
      value === "" ? [] : [[FACT_NAMES.get(name) ?? name.replaceAll("_", " "), value] as const],
    ),
    rules: mapLoadable(policy, (found) =>
      ruleRows(fleetView, found, RuleDirection.INBOUND, fleetView.model.hosts.has(id)),
    ),
    outbound: mapLoadable(policy, (found) => ruleRows(fleetView, found, RuleDirection.OUTBOUND)),
    routes,
    versions,
  };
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
  const { estate } = fleetView;
  const current = estate === undefined ? new Map() : ruleNames(estate.configuration);
  const names = await readVersionRuleNames(operator, entries, current);
  return entries.map(({ version, timeUnixMs, inputs, changes, note }) => ({
    version: Number(version),
    timeUnixMs: Number(timeUnixMs),
    commit: Number(inputs?.configSequence ?? 0n),
    changes: changeLines(changes, names),
    note,
  }));
}
