import { detailOf, hostOf, sharedNodeOf } from "@ringwall/analysis";
import { documentPath, type EffectiveWorkload } from "@ringwall/policy";
import { findProblems } from "@ringwall/problems";
import {
  type GuestGapView,
  guestGapView,
  type NotEnforcingCause,
  notEnforcingCause,
  Presence,
  type SourceDropsView,
  serviceListOf,
  sourceDropsView,
  type WorkloadRecord,
  WorkloadSource,
  type WorkloadStatus,
} from "@ringwall/wire";
import { effectiveFile } from "../tree/tree.ts";
import type { FleetSnapshot } from "./fleet.ts";
import { modeName, stateName } from "./status.ts";
import { isStopped } from "./stopped.ts";

/** A workload as `get workloads` shows it: registry record, effective labels and agent status. */
export interface WorkloadView {
  readonly id: string;
  readonly labels: readonly { key: string; value: string; source: string }[];
  readonly mode: string;
  readonly modeSource: string;
  /** If the workload stays enforced although the inventory disagrees, what the inventory says. */
  readonly keptThough: string;
  /** Latest policy version; 0 if there is none. */
  readonly version: bigint;
  readonly acked: bigint;
  readonly state: string;
  /** Present for a service without a running container. Its `state` is SYNCED. */
  readonly stopped?: boolean;
  readonly detail: string;
  /** Why its agent, or its host's, filters no packets. Absent if that agent does. */
  readonly notEnforcing?: NotEnforcingCause;
  /** Why a guest's packets may not be treated as the policies say. Absent if there is no reason. */
  readonly gaps?: readonly GuestGapView[];
  /** What the source checks have dropped lately. Absent if nothing. */
  readonly sourceDrops?: readonly SourceDropsView[];
  readonly addresses: readonly string[];
  readonly services: readonly string[];
  /** The services that it may serve, from its own list or else its host's. Absent if there is no list. */
  readonly allowedServices?: readonly string[];
  /** The services that it declares but may not serve. Absent if there is no list. */
  readonly withheldServices?: readonly string[];
  readonly outbounds: readonly string[];
  readonly presence: string;
  readonly source: string;
  readonly namespace: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** For a guest, the workload whose agent enforces it. Absent for any other workload. */
  readonly host?: string;
  readonly agent: string;
  readonly facts: Readonly<Record<string, string>>;
}

/** Maximum number of hosts that `keptEnforcedLines` lists by name. */
const KEPT_SHOWN = 10;

type Origin = EffectiveWorkload["modeOrigin"];

/** Describes where a label or mode comes from, for display. */
export function originText(
  estate: FleetSnapshot,
  origin: Origin | undefined,
  source: string,
): string {
  if (origin === undefined || origin.kind === "default") return "default";
  if (origin.kind === "registry") return source;
  if (origin.kind === "kept") return "an earlier commit; no later commit relaxed the mode";
  const path = documentPath(origin.kind === "containers" ? "Containers" : "Inventory", origin.unit);
  return `${origin.kind} ${origin.unit} (${effectiveFile(estate.tree, path)?.layer ?? "core"})`;
}

/** Returns the display name of a workload record's source. */
export function sourceName(source: WorkloadSource): string {
  switch (source) {
    case WorkloadSource.AGENT:
      return "agent";
    case WorkloadSource.INVENTORY:
      return "adapter";
    case WorkloadSource.KUBERNETES:
      return "kubernetes";
    case WorkloadSource.OPERATOR:
      return "operator";
    default:
      return "unknown";
  }
}

/** Agents cannot set their own labels, so those of their records came from `workload admit`. */
function labelSource(record: WorkloadRecord | undefined, source: string): string {
  if (record?.container !== undefined) return "container";
  return record?.source === WorkloadSource.AGENT ? "operator" : source;
}

/** Explains why a registered workload is in its state. */
export function workloadDetail(
  { workload: { id }, isWithdrawn }: EffectiveWorkload,
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): string {
  if (lacksKey(record))
    return `${isRevoked(record) ? "revoked" : "has not joined"}; rejoin it with \`ringwall token create --id ${id}\``;
  const detail = detailOf(record, status);
  if (!isWithdrawn) return detail;
  const withdrawn = "no Containers document admits it, so no rule allows its calls";
  return detail === "" ? withdrawn : `${withdrawn}; ${detail}`;
}

function keptThough({ modeOrigin, declaredMode, isWithdrawn }: EffectiveWorkload): string {
  if (modeOrigin.kind !== "kept") return "";
  return isWithdrawn ? "no Containers document admits it" : keptReason(declaredMode);
}

/** Describes what the inventory says about a workload that stays enforced. */
export function keptReason(declaredMode = ""): string {
  return declaredMode === ""
    ? "no inventory document sets its mode"
    : `its labels now select ${declaredMode}`;
}

/** Lists hosts that stay enforced although the inventory disagrees, with the command to fix it. */
export function keptEnforcedLines(
  views: readonly Pick<WorkloadView, "id" | "keptThough">[],
): readonly string[] {
  const kept = views.filter((view) => view.keptThough !== "");
  const rest = kept.length - KEPT_SHOWN;
  return [
    ...findProblems({ kept: kept.slice(0, KEPT_SHOWN) }).map(
      ({ subject, text, remedy }) => `${subject} is ${text}: ${remedy}`,
    ),
    ...(rest > 0 ? [`and ${rest} more; --json lists all of them`] : []),
  ];
}

/** True if the workload had an agent but has no key: it was revoked, or comes from store format 1. */
function lacksKey(record: WorkloadRecord | undefined): boolean {
  return record?.leased === true && record.keys.length === 0;
}

/** True if the workload's key was revoked. It gets no policy until it joins again. */
export function isRevoked(record: WorkloadRecord | undefined): boolean {
  return lacksKey(record) && record?.presence === Presence.EXPIRED;
}

function notEnforcingField(agent: WorkloadStatus | undefined): Pick<WorkloadView, "notEnforcing"> {
  const notEnforcing = notEnforcingCause(agent?.facts);
  return notEnforcing === undefined ? {} : { notEnforcing };
}

function serviceListFields(
  record: WorkloadRecord,
  { records }: FleetSnapshot,
): Pick<WorkloadView, "allowedServices" | "withheldServices"> {
  const list = serviceListOf(record, records);
  if (list === undefined) return {};
  const withheldServices = [...new Set(record.withheldRows.map(({ service }) => service))];
  return { allowedServices: list.patterns, withheldServices };
}

/** Joins registry, configuration and delivery state of every workload. */
export function workloadViews(
  estate: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
): WorkloadView[] {
  const byId = new Map(statuses.map((status) => [status.workload, status]));
  const effectiveById = new Map(estate.workloads.map((each) => [each.workload.id, each]));
  return estate.workloads.map((effective) => {
    const { id } = effective.workload;
    const record = estate.records.get(id);
    // A host-network pod has the mode and state of its node.
    const node = effectiveById.get(sharedNodeOf(record));
    const status = byId.get(sharedNodeOf(record) || id);
    const source = sourceName(record?.source ?? WorkloadSource.UNSPECIFIED);
    return {
      id,
      labels: Object.entries(effective.labels).map(([key, value]) => ({
        key,
        value,
        source: originText(estate, effective.labelOrigins[key], labelSource(record, source)),
      })),
      mode: (node ?? effective).mode,
      modeSource: node
        ? `its node ${node.workload.id}`
        : originText(estate, effective.modeOrigin, source),
      keptThough: keptThough(effective),
      version: status?.headVersion ?? 0n,
      acked: status?.ackedVersion ?? 0n,
      state: status === undefined ? "OFFLINE" : stateName(status.state),
      ...(isStopped(record, status) && { stopped: true }),
      detail: workloadDetail(effective, record, status),
      ...notEnforcingField(byId.get(hostOf(record)) ?? status),
      ...(status?.guestGaps.length ? { gaps: status.guestGaps.map(guestGapView) } : {}),
      ...(status?.sourceDrops.length
        ? { sourceDrops: status.sourceDrops.map(sourceDropsView) }
        : {}),
      addresses: effective.workload.addresses,
      services: (record?.rows ?? []).map((row) => row.service),
      ...(record && serviceListFields(record, estate)),
      outbounds: effective.outbounds,
      presence: effective.workload.presence,
      source,
      namespace: record?.namespace ?? "",
      attributes: record?.attributes ?? {},
      ...(hostOf(record) !== "" && { host: hostOf(record) }),
      agent: status?.agentVersion ?? "",
      facts: status?.facts ?? {},
    };
  });
}

/** Returns a view for each unregistered agent: one that reports a workload not in the registry. */
export function unregisteredAgentViews(
  estate: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
): WorkloadView[] {
  return statuses
    .filter((status) => !estate.records.has(status.workload))
    .map((status) => ({
      id: status.workload,
      labels: [],
      mode: modeName(status.mode),
      modeSource: "its last policy",
      keptThough: "",
      version: status.headVersion,
      acked: status.ackedVersion,
      state: stateName(status.state),
      detail: status.detail,
      ...notEnforcingField(status),
      addresses: [],
      services: [],
      outbounds: [],
      presence: "-",
      source: "unknown",
      namespace: "",
      attributes: {},
      agent: status.agentVersion,
      facts: status.facts,
    }));
}
