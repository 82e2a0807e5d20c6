import { dataplaneOf, labelFilter, NamedDenials } from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import { matches } from "@ringwall/labels";
import {
  CLOSED_IN,
  type Configuration,
  effectiveWorkloads,
  hasClusterRoutes,
  isHostedPod,
  isMachineGuest,
  NAMESPACE_LABEL,
  rulesetCompiler,
  type SelectorSpec,
  type WorkloadSpec,
  workloadRoles,
  workloadSpec,
} from "@ringwall/policy";
import {
  CLUSTER_ROUTES_LEVEL,
  DEADLINES_LEVEL,
  RECEIVER_TIER_LEVEL,
  RESET_ROUTES_LEVEL,
  schemaLevelOfRules,
} from "@ringwall/rendered/decide";
import {
  callerInbounds,
  clusterOutbounds,
  clusterRoutesOf,
  RouteIndex,
  select,
} from "@ringwall/routes";
import type { WorkloadRecord, WorkloadStatus } from "@ringwall/wire";
import { formatIdList } from "../text/id-list.ts";
import { type BeforeAfter, type Comparison, mergeBeforeAfter } from "./before-after.ts";
import type { FrozenAgents } from "./change.ts";

/** Every agent that takes guests has this schema level. One below it gets no guest's policy. */
const GUESTS_LEVEL = 2;

/** The schema level that a cluster's `domainNames` need. */
const DOMAINS_LEVEL = 3;

/** The schema level that the workloads in a scope need. */
interface ScopeLevel {
  readonly scope: SelectorSpec;
  readonly level: number;
}

/**
 * Previews which agents do not support their policy after a change. The registry and the gateways
 * are asked only if the resulting tree has ordered rules, or a route with `clusterIP` or `resetConnections`.
 * Throws OperatorError.
 */
export async function previewFrozenAgents(comparison: Comparison): Promise<FrozenAgents> {
  const { operator, change } = comparison;
  if (![...change.puts, ...change.removals].some(({ path }) => path.startsWith("policy/"))) {
    return {};
  }
  const sides = await mergeBeforeAfter(operator, await comparison.documents());
  const { after } = sides;
  if (orderedScopes(after).length === 0 && !hasClusterRoutes(after) && !hasResets(after)) return {};
  const [records, statuses] = await Promise.all([comparison.records(), comparison.statuses()]);
  return findFrozenAgents(sides, records, statuses);
}

/**
 * Like `previewFrozenAgents`, for data that is already loaded. An agent is listed if its own policy
 * or a guest's is too new. Turning on `domainNames` counts even before a policy has one, because
 * nobody is asked when the cluster gets such a policy.
 */
export function findFrozenAgents(
  { before, after }: Pick<BeforeAfter, "before" | "after">,
  records: readonly WorkloadRecord[],
  statuses: readonly WorkloadStatus[] = [],
): FrozenAgents {
  const byId = new Map(statuses.map((status) => [status.workload, status]));
  const hasSession = (id: string) => (byId.get(id)?.session ?? 0n) > 0n;
  const assumedLevel = ({ host }: WorkloadRecord) => (host === "" ? 1 : GUESTS_LEVEL);
  const candidates = records.filter(({ id, host, keys, leased }) => {
    if (!hasSession(host || id)) return host !== "" || leased || keys.length > 0;
    const level = byId.get(host || id)?.schemaLevel ?? 0;
    return level < DEADLINES_LEVEL && (host === "" || level >= GUESTS_LEVEL);
  });
  const [were, are] = [needsOf(before, candidates, records), needsOf(after, candidates, records)];
  const lists = {
    frozen: new Set<string>(),
    stillFrozen: new Set<string>(),
    maybeFrozen: new Set<string>(),
  };
  for (const [at, record] of candidates.entries()) {
    const agent = record.host || record.id;
    const isTurnedOn = are[at]?.takesDomainNames && !were[at]?.takesDomainNames;
    const was = were[at]?.level ?? 1;
    const is = Math.max(are[at]?.level ?? 1, isTurnedOn ? DOMAINS_LEVEL : 1);
    if (hasSession(agent)) {
      const level = Math.max(byId.get(agent)?.schemaLevel ?? 0, assumedLevel(record));
      if (is > level) lists[was > level ? "stillFrozen" : "frozen"].add(agent);
    } else if (is > Math.max(was, assumedLevel(record))) {
      lists.maybeFrozen.add(agent);
    }
  }
  for (const agent of lists.frozen) lists.stillFrozen.delete(agent);
  const filled = Object.entries(lists).filter(([, ids]) => ids.size > 0);
  return Object.fromEntries(filled.map(([key, ids]) => [key, [...ids].sort()]));
}

/** Returns the schema level of each workload's policy, and whether a cluster may add domains to it. */
function needsOf(
  configuration: Configuration,
  records: readonly WorkloadRecord[],
  fleet: readonly WorkloadRecord[],
): { level: number; takesDomainNames: boolean }[] {
  const scopes = orderedScopes(configuration);
  const mayBeOrdered = labelFilter(scopes.map(({ scope }) => scope));
  const namingScopes = scopes.filter(({ level }) => level > GUESTS_LEVEL);
  const documents = (configuration.kubernetesPolicies ?? []).filter((each) => each.domainNames);
  const specs = records.map(workloadSpec);
  // An agent that does not support a followed route gets its pods' policies without it.
  const clusterRoutes = clusterRoutesOf(configuration.routes).filter(({ followed }) => !followed);
  const hasGuests = specs.some(isMachineGuest);
  const denials = new NamedDenials(configuration, hasGuests ? fleet.map(workloadSpec) : []);
  const resetting = resettingCallers(configuration, specs);
  return workloadRoles(configuration, specs).map(({ labels }, at) => {
    const spec = specs[at];
    const isRouted =
      spec !== undefined &&
      clusterRoutes.length > 0 &&
      isHostedPod(spec) &&
      clusterOutbounds(clusterRoutes, callerInbounds(labels, spec.rows)).length > 0;
    const selects = ({ scope }: Pick<ScopeLevel, "scope">) => matches(scope, labels);
    const isGuest = records[at]?.host !== "";
    const id = spec?.id ?? "";
    // A cluster has thousands of pods and rulesets, so skip those that cannot freeze a guest.
    const ordered = mayBeOrdered(labels) ? (isGuest ? namingScopes : scopes) : [];
    const received = denials.rulesConcerning(id);
    const levels = [
      ordered.find(selects)?.level ?? 1,
      isRouted ? CLUSTER_ROUTES_LEVEL : 1,
      resetting.has(id) ? RESET_ROUTES_LEVEL : 1,
      received.length > 0 ? Math.max(RECEIVER_TIER_LEVEL, schemaLevelOfRules(received)) : 1,
    ];
    return {
      level: Math.max(...levels),
      takesDomainNames: NAMESPACE_LABEL in labels && documents.some(selects),
    };
  });
}

function hasResets({ routes }: Configuration): boolean {
  return routes.some(({ resetConnections }) => resetConnections);
}

/** Returns the ids of the workloads for which a route with `resetConnections` wins. */
function resettingCallers(
  configuration: Configuration,
  specs: readonly WorkloadSpec[],
): ReadonlySet<string> {
  if (!hasResets(configuration)) return new Set();
  const index = new RouteIndex(configuration.routes);
  const callers = effectiveWorkloads(configuration, specs).filter((caller) =>
    [...select(dataplaneOf(caller), index).values()].some(({ route }) => route?.resetConnections),
  );
  return new Set(callers.map(({ workload }) => workload.id));
}

/** Returns the scopes of the rulesets that have ordered rules, the highest level first. */
function orderedScopes(configuration: Configuration): ScopeLevel[] {
  const compiler = rulesetCompiler(configuration);
  const scopes = configuration.rulesets.map((spec) => {
    // `CLOSED_IN` reaches a policy only together with another ordered rule.
    const rules = compiler.compile(spec).filter((rule) => rule.isOrdered && rule !== CLOSED_IN);
    return { scope: spec.scope, level: schemaLevelOfRules(rules) };
  });
  return scopes.filter(({ level }) => level > 1).sort((a, b) => b.level - a.level);
}

/** Formats frozen agents for display. Returns no lines if there are none. */
export function frozenLines({ frozen, stillFrozen, maybeFrozen }: FrozenAgents): string[] {
  const entry = (ids: readonly string[] | undefined, text: string) =>
    ids === undefined ? [] : [`${count(ids.length, "agent")} ${text}:`, `  ${formatIdList(ids)}`];
  return [
    ...entry(frozen, "without support for these rules, frozen (no updates) until upgraded"),
    ...entry(stillFrozen, "already frozen (no updates); will miss this change"),
    ...entry(maybeFrozen, "of unknown version, frozen (no updates) if it lacks support"),
  ];
}
