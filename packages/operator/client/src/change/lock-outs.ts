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
import {
  type Configuration,
  folderOf,
  formatTargets,
  type PolicyRule,
  rulesetCompiler,
  workloadRoles,
} from "@ringwall/policy";
import { appliesTo, openFallback } from "@ringwall/rendered/decide";
import { notEnforcingCause, Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { hasGateway } from "../fleet/status.ts";
import { unwrapResponse } from "../operator.ts";
import type { BeforeAfter, Comparison } from "./before-after.ts";
import { withSizeLimitError } from "./connection-effect.ts";

/** Ports that some hosts close to at least one source. */
export interface LockOut {
  /** For example `22/tcp`. */
  readonly ports: string;
  /** Empty if no registrar answers, so that only the documents show the risk. */
  readonly workloads: readonly string[];
}

/** The kinds of document that decide which sources a host accepts. */
const FOLDERS = (["Ruleset", "Service", "AddressGroup", "Inventory", "Containers"] as const).map(
  (kind) => `${folderOf(kind)}/`,
);

/** Returns the fallback ports that a commit narrows on enforced hosts. Throws OperatorError. */
export async function previewLockOuts(comparison: Comparison): Promise<LockOut[]> {
  const { puts, removals } = comparison.change;
  const paths = [...puts, ...removals].map(({ path }) => path);
  if (!paths.some((path) => FOLDERS.some((folder) => path.startsWith(folder)))) return [];
  try {
    // A commit needs no registrar, so do not wait for one that is down.
    const answer = await comparison.operator.call("workload.list", { limit: 1 }, { once: true });
    unwrapResponse("workload.list", answer);
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    const { before, after } = await comparison.documents();
    if (sshRulesOf(before) === sshRulesOf(after)) throw error;
    return [{ ports: formatTargets(exemptRanges(SSH_FALLBACK.inbound.fallback)), workloads: [] }];
  }
  return findLockOuts(comparison, await comparison.withWorkloads());
}

/** Like `previewLockOuts`, for any two sides. Asks for the agents' reports only if a host is enforced. */
export async function findLockOuts(
  comparison: Comparison,
  { before, after, workloads }: BeforeAfter,
): Promise<LockOut[]> {
  const hosts = workloads.filter(({ host }) => host === undefined);
  if (workloadRoles(after, hosts).every(({ mode }) => mode !== "enforced")) return [];
  const statuses = (await hasGateway(comparison.operator)) ? await comparison.statuses() : [];
  const exemptions = assumedExemptions(new FleetModel(await comparison.records(), statuses));
  return groupByPorts(
    withSizeLimitError(() => narrowedFallbacks(before, after, workloads, exemptions)),
  );
}

/** Returns a text that changes with the rules that list or deny SSH. */
function sshRulesOf(configuration: Configuration): string {
  const { compile } = rulesetCompiler(configuration);
  const { fallback } = SSH_FALLBACK.inbound;
  const ssh = { direction: RuleDirection.INBOUND, protocol: Protocol.TCP, port: 22 };
  const concernsSsh = (rule: PolicyRule) =>
    openFallback([rule], fallback).length === 0 ||
    (rule.origin !== undefined && rule.action === RuleAction.DENY && appliesTo(rule, ssh));
  return JSON.stringify(
    configuration.rulesets.flatMap((ruleset) =>
      compile(ruleset)
        .filter(concernsSsh)
        .map(({ origin }) => [ruleset.scope, origin?.rule]),
    ),
  );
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
