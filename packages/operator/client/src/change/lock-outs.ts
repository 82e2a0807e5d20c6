/** Finds what closes a host's fallback ports, such as SSH, and so can lock its administrators out. */
import {
  exemptRanges,
  type FleetExemptions,
  FleetModel,
  type NarrowedFallback,
  narrowedFallbacks,
  SSH_FALLBACK,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { configurationAt, folderOf, formatTargets, workloadRoles } from "@ringwall/policy";
import { notEnforcingCause, readHostFacts, type WorkloadStatus } from "@ringwall/wire";
import { hasGateway } from "../fleet/status.ts";
import { unwrapResponse } from "../operator.ts";
import type { BeforeAfter, Comparison } from "./before-after.ts";
import { withSizeLimitError } from "./connection-effect.ts";
import { portsAtRisk } from "./ports-at-risk.ts";

/** Ports that some hosts close to at least one source. */
export interface LockOut {
  /** For example `22/tcp`. */
  readonly ports: string;
  /** Empty if only the documents show the risk. */
  readonly workloads: readonly string[];
  /** Why the hosts are not known. */
  readonly cause?: string;
}

/** The kinds of document that decide which sources a host accepts. */
const FOLDERS = (["Ruleset", "Service", "AddressGroup", "Inventory", "Containers"] as const).map(
  (kind) => `${folderOf(kind)}/`,
);

/**
 * Returns the fallback ports that a commit narrows on enforced hosts. If the fleet cannot be read or
 * analyzed, returns those that it may narrow. Throws OperatorError.
 */
export async function previewLockOuts(comparison: Comparison): Promise<LockOut[]> {
  const { puts, removals } = comparison.change;
  const paths = [...puts, ...removals].map(({ path }) => path);
  if (!paths.some((path) => FOLDERS.some((folder) => path.startsWith(folder)))) return [];
  try {
    // A commit needs no registrar, so do not wait for one that is down.
    const answer = await comparison.operator.call("workload.list", { limit: 1 }, { once: true });
    unwrapResponse("workload.list", answer);
    return await findLockOuts(comparison, await comparison.withWorkloads());
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    const reported = (await statusesOf(comparison))?.flatMap(reportedFallback) ?? [];
    const { before, after } = await comparison.documents();
    const nowMs = comparison.operator.nowMs();
    const sides = { before: configurationAt(before, nowMs), after: configurationAt(after, nowMs) };
    const ports = portsAtRisk(sides, reported);
    return ports.length === 0
      ? []
      : [{ ports: formatTargets(exemptRanges(ports)), workloads: [], cause: error.message }];
  }
}

/** Like `previewLockOuts`, for any two sides. Asks for the agents' reports only if a host is enforced. */
export async function findLockOuts(
  comparison: Comparison,
  { before, after, workloads }: BeforeAfter,
): Promise<LockOut[]> {
  const hosts = workloads.filter(({ host }) => host === undefined);
  if (workloadRoles(after, hosts).every(({ mode }) => mode !== "enforced")) return [];
  const statuses = await statusesOf(comparison);
  const exemptions = assumedExemptions(new FleetModel(await comparison.records(), statuses));
  return groupByPorts(
    withSizeLimitError(() => narrowedFallbacks(before, after, workloads, exemptions)),
  );
}

async function statusesOf(comparison: Comparison): ReturnType<Comparison["statuses"]> {
  return (await hasGateway(comparison.operator)) ? comparison.statuses() : [];
}

function reportedFallback({ facts }: WorkloadStatus): readonly string[] {
  return readHostFacts(facts).fallback ?? [];
}

/**
 * Returns the exemptions that decide whether somebody is locked out. An agent that has not reported may
 * come back with the default. Nobody is locked out by an agent that filters nothing, or of an example.
 */
export function assumedExemptions(model: FleetModel): FleetExemptions {
  const unknown = new Set(model.unknown);
  return {
    get(id) {
      if (model.networkOwnerOf(id) !== id) return undefined;
      if (unknown.has(id)) return SSH_FALLBACK;
      const facts = model.statuses.get(id)?.facts ?? {};
      const isHarmless = notEnforcingCause(facts) !== undefined || facts.example === "yes";
      return isHarmless ? undefined : model.exemptions.get(id);
    },
  };
}

/** Merges the hosts that lose the same ports. */
export function groupByPorts(found: readonly NarrowedFallback[]): LockOut[] {
  return Array.from(
    Map.groupBy(found, ({ ports }) => formatTargets(ports)),
    ([ports, some]) => ({ ports, workloads: some.flatMap(({ workloads }) => workloads).sort() }),
  );
}
