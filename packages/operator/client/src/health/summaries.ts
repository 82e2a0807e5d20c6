/** Reads what `ringwall status` shows from the services' summaries, or in full if they have none. */
import {
  clusterHoldReason,
  DOCUMENT_TYPES,
  findQuarantines,
  followsCluster,
  POLICY_MODULE,
} from "@ringwall/policy";
import type { RenderSummary, ServiceStatusResponse } from "@ringwall/wire";
import { type FleetSnapshot, readFleet } from "../fleet/fleet.ts";
import { keptReason, type WorkloadView } from "../fleet/inventory-view.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import type { LiveTree } from "../tree/tree.ts";
import { listServices } from "./services.ts";

const SINK_FOLDER = `${POLICY_MODULE}/${DOCUMENT_TYPES.AlertSink}/`;

/** The head commit, without the list of its files. */
export interface HeadSummary extends Omit<LiveTree, "files"> {
  readonly fileCount: number;
  readonly hasAlertSinks: boolean;
}

/** What follows from the configuration and the registry together. */
export interface FleetSummary extends Pick<RenderSummary, "followsCluster" | "clusterHoldReason"> {
  /** The workloads that stay enforced although the inventory gives them a weaker mode, by id. */
  readonly kept: readonly Pick<WorkloadView, "id" | "keptThough">[];
  readonly quarantined: readonly string[];
  /** Absent if no renderer gave its summary. */
  readonly rendered?: RenderSummary;
}

/** Throws OperatorError. */
export async function readHeadSummary(operator: Operator): Promise<HeadSummary> {
  const answer = await operator.call("config.tree", { limit: 1, countPrefixes: ["", SINK_FOLDER] });
  const { commit: head, environment, waiting, counts } = unwrapResponse("config.tree", answer);
  const [fileCount = 0, sinks = 0] = counts;
  return { head, environment, waiting, fileCount, hasAlertSinks: sinks > 0 };
}

export function hasAlertSinks(files: LiveTree["files"]): boolean {
  return files.some(({ path }) => path.startsWith(SINK_FOLDER));
}

/**
 * Takes the summary from a ready renderer among `services`. Asks once more if none has rendered the
 * commit `sequence` yet, and then accepts an earlier render. Throws OperatorError.
 */
export async function readFleetSummary(
  operator: Operator,
  services: readonly ServiceStatusResponse[],
  sequence: bigint,
): Promise<FleetSummary> {
  const first = latestRenderer(services);
  const renderer =
    sequenceOf(first) >= sequence
      ? first
      : latestRenderer([...(await listServices(operator)), ...services]);
  const summary = renderer?.renderSummary;
  if (summary === undefined) return scanFleet(operator);
  if (summary.omitsKeptEnforced) return { ...(await scanFleet(operator)), rendered: summary };
  const kept = summary.keptEnforced
    .map(({ workload, declaredMode }) => ({ id: workload, keptThough: keptReason(declaredMode) }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return {
    kept,
    quarantined: summary.quarantined,
    followsCluster: summary.followsCluster,
    clusterHoldReason: summary.clusterHoldReason,
    rendered: summary,
  };
}

/** Returns the summary of the ready renderer that has rendered the latest commit. */
export function latestRenderSummary(
  services: readonly ServiceStatusResponse[],
): RenderSummary | undefined {
  return latestRenderer(services)?.renderSummary;
}

function latestRenderer(
  services: readonly ServiceStatusResponse[],
): ServiceStatusResponse | undefined {
  return services
    .filter(({ ready, renderSummary }) => ready && renderSummary !== undefined)
    .sort((a, b) => Number(sequenceOf(b) - sequenceOf(a)))[0];
}

function sequenceOf(service: ServiceStatusResponse | undefined): bigint {
  return service?.inputs?.configSequence ?? 0n;
}

async function scanFleet(operator: Operator): Promise<FleetSummary> {
  const { workloads, configuration } = await readFleet(operator);
  return {
    kept: findKept(workloads),
    quarantined: findQuarantines(configuration).map(({ workload }) => workload),
    followsCluster: followsCluster(configuration),
    clusterHoldReason: clusterHoldReason(configuration) ?? "",
  };
}

/** Returns the workloads that stay enforced although the inventory gives them a weaker mode. */
export function findKept(workloads: FleetSnapshot["workloads"]): FleetSummary["kept"] {
  return workloads
    .filter(({ modeOrigin }) => modeOrigin.kind === "kept")
    .map(({ workload, declaredMode }) => ({
      id: workload.id,
      keptThough: keptReason(declaredMode),
    }));
}
