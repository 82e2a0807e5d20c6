/** Previews how a change moves calls between endpoints, and what goes wrong with them. */

import { groupBy } from "@ringwall/basics";
import {
  type Configuration,
  hasClusterRoutes,
  isHostedPod,
  type WorkloadSpec,
} from "@ringwall/policy";
import { type Route, routeName, selectorMatches, serviceOf, WILDCARD } from "@ringwall/routes";
import { memoize } from "@ringwall/wire";
import type { ResolvedRoute } from "./resolved-route.ts";
import { type DenialScope, type DeniedEndpoints, RouteDenials } from "./route-denials.ts";
import { RouteModel } from "./route-model.ts";
import { type Shift, shiftsOf } from "./route-shifts.ts";
import type { RouteWarning } from "./route-texts.ts";
import {
  denialWarnings,
  endpointWarnings,
  lostPorts,
  podWarnings,
  resetWarnings,
} from "./route-warnings.ts";

/** Some callers of a service. */
interface Calls {
  readonly service: string;
  /** Ids of the callers, in registry order. */
  readonly callers: readonly string[];
}

/** A change in how connections to a service are split between its endpoints. */
export interface RouteMove extends Calls, Shift {}

/** What a change does to routes. Callers with the same effect are grouped, largest group first. */
export interface RouteEffect {
  /** For the callers that list a service as an outbound both before and after. */
  readonly moves: readonly RouteMove[];
  /** The warnings that are new, and all warnings of the routes that change. */
  readonly routeWarnings: readonly (Calls & RouteWarning)[];
}

/** One caller's route to one service. */
interface Call {
  readonly caller: WorkloadSpec;
  /** Undefined if the outbound is new. */
  readonly was: ResolvedRoute | undefined;
  readonly now: ResolvedRoute;
}

type Followed = ReadonlyMap<string, ResolvedRoute>;

/**
 * The services whose followed routes differ between two pods. Every pod has all producer routes, so a
 * preview looks only at these. What a change of rules does to the others shows as connections.
 */
const changedServices = memoize((were: Followed) =>
  memoize((are: Followed) =>
    [...new Set([...were.keys(), ...are.keys()])].filter(
      (service) => stateText(were.get(service)) !== stateText(are.get(service)),
    ),
  ),
);

function stateText(resolved: ResolvedRoute | undefined): string {
  return JSON.stringify([resolved?.route, resolved?.refusedPorts, resolved?.cluster?.withheld]);
}

/** Throws FleetTooLargeError. */
export function routeEffect(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  { model, weakened }: Pick<DenialScope, "model" | "weakened"> = {},
): RouteEffect {
  const hasCallers =
    [before, after].some(hasClusterRoutes) ||
    [...workloads, ...after.inventory, ...(after.containers ?? [])].some(
      ({ outbounds }) => outbounds?.length,
    );
  if (!hasCallers) return { moves: [], routeWarnings: [] };
  // The side without a route needs its Services too, to say what kube-proxy does.
  const clusterServices = [before, after].flatMap((each) => each.clusterServices ?? []);
  const modelOf = (side: Configuration) => new RouteModel({ ...side, clusterServices }, workloads);
  const newer = modelOf(after);
  const calls = listCalls(modelOf(before), newer);
  const callers = calls.map(({ caller }) => caller);
  const scope = { workloads, model };
  const routesOf = (side: "was" | "now") => new Set(calls.flatMap((call) => call[side] ?? []));
  const denials = new RouteDenials(
    { ...scope, configuration: after, before, weakened },
    callers,
    routesOf("now"),
  );
  let formerDenials: RouteDenials | undefined;
  const deniedBefore = (caller: WorkloadSpec, was: ResolvedRoute) => {
    formerDenials ??= new RouteDenials(
      { ...scope, configuration: before },
      callers,
      routesOf("was"),
    );
    return formerDenials.denied(caller, was);
  };
  const edited = editedRoutes(before, after);
  const moves = new CallGroups<Shift>();
  const warnings = new CallGroups<RouteWarning>();
  for (const alike of groupCalls(calls)) {
    const [{ was, now }] = alike;
    const shifts = was === undefined ? [] : shiftsOf(was, now);
    const former = was && shifts.length === 0 ? was : undefined;
    // Shares without the unknown endpoints are not what kube-proxy does with these calls.
    const isLeft = now.cluster?.ports.length === 0 && now.unknownSlices.length > 0;
    const shared = [
      ...(was === undefined ||
      !was.cluster !== !now.cluster ||
      was.route?.followed ||
      now.route?.followed
        ? []
        : [...lostPorts(was, now), ...resetWarnings(was, now)]),
      ...without(endpointWarnings(now), () => (former ? endpointWarnings(former) : [])),
    ];
    for (const { caller } of alike) {
      const found = denials.denied(caller, now);
      // Most pods that a producer route applies to never call the Service, and may not.
      const isStranger =
        [was, now].some((each) => each?.route?.followed) &&
        isAllDenied(now, found) &&
        (was === undefined || isAllDenied(was, deniedBefore(caller, was)));
      const denied = isStranger ? [] : denialWarnings(now, found);
      moves.add(now.service, caller.id, isLeft ? [] : shifts);
      warnings.add(now.service, caller.id, [
        ...shared,
        ...without(denied, () =>
          former ? denialWarnings(former, deniedBefore(caller, former)) : [],
        ),
        ...(now.route && edited.has(now.route) ? podWarnings(caller, now) : []),
      ]);
    }
  }
  for (const { service, caller, warning } of missedCallers(newer, [...edited])) {
    warnings.add(service, caller, [warning]);
  }
  return { moves: moves.list(), routeWarnings: warnings.list() };
}

function listCalls(older: RouteModel, newer: RouteModel): Call[] {
  return newer.fleet.flatMap((each, at) => {
    const { workload: caller } = each;
    if (caller.presence === "expired") return [];
    const byService = (routes: readonly ResolvedRoute[]) =>
      new Map(routes.map((route) => [route.service, route]));
    const former = older.fleet[at] ?? each;
    const [were, are] = [byService(older.routesOf(former)), byService(newer.routesOf(each))];
    const [wereFollowed, areFollowed] = [older.followedOf(former), newer.followedOf(each)];
    for (const service of changedServices(wereFollowed)(areFollowed)) {
      const [was, now] = [wereFollowed.get(service), areFollowed.get(service)];
      if (was !== undefined) were.set(service, was);
      if (now !== undefined) are.set(service, now);
    }
    return [...new Set([...are.keys(), ...were.keys()])].flatMap((service): Call[] => {
      const [was, now] = [were.get(service), are.get(service)];
      if (!was?.cluster && !now?.cluster) return now ? [{ caller, was, now }] : [];
      // Until a route takes over a ClusterIP, and afterwards, kube-proxy spreads the pod's calls.
      const dialled = (model: RouteModel, route: ResolvedRoute | undefined) =>
        route?.cluster ? route : model.implicitRouteOf(service);
      return [{ caller, was: dialled(older, was), now: dialled(newer, now) }];
    });
  });
}

function isAllDenied({ ports }: ResolvedRoute, denied: readonly DeniedEndpoints[]): boolean {
  return ports.every(
    (port) =>
      port.endpoints.length === (denied.find((each) => each.port === port)?.endpoints.length ?? 0),
  );
}

/** Groups the calls that take the same route before, and the same route after. */
function groupCalls(calls: readonly Call[]): (readonly [Call, ...Call[]])[] {
  return [...groupBy(calls, ({ now }) => now).values()]
    .flatMap((same) => [...groupBy(same, ({ was }) => was).values()])
    .flatMap(([first, ...others]) => (first ? [[first, ...others] as const] : []));
}

function without(
  warnings: readonly RouteWarning[],
  known: () => readonly RouteWarning[],
): readonly RouteWarning[] {
  const messages = new Set(warnings.length === 0 ? [] : known().map(({ message }) => message));
  return warnings.filter(({ message }) => !messages.has(message));
}

/** Returns the new and changed routes. */
function editedRoutes(before: Configuration, after: Configuration): ReadonlySet<Route> {
  const known = new Set(before.routes.map((route) => JSON.stringify(route)));
  return new Set(after.routes.filter((route) => !known.has(JSON.stringify(route))));
}

/** Finds the callers that serve nothing, and to which no route applies although one of these has `*`. */
function* missedCallers(model: RouteModel, routes: readonly Route[]) {
  const wildcards = routes.filter(({ sources }) =>
    sources.some((tags) => serviceOf(tags) === WILDCARD),
  );
  for (const route of wildcards) {
    const message = `${routeName(route)} does not apply, because "*" matches no caller that serves nothing; add a source with its labels`;
    const warning: RouteWarning = { kind: "caller-unmatched", message };
    const named = route.clusterIP
      ? route.destinations.flatMap((tags) => serviceOf(tags) ?? [])
      : [];
    for (const each of model.fleet) {
      const { workload, outbounds } = each;
      if (workload.rows.length > 0 || workload.presence === "expired") continue;
      // Any pod may dial a ClusterIP.
      for (const service of new Set([...outbounds, ...(isHostedPod(workload) ? named : [])])) {
        const isMeant = route.destinations.some((tags) => selectorMatches(tags, { service }));
        if (isMeant && model.routeOf(each, service).route === undefined)
          yield { service, caller: workload.id, warning };
      }
    }
  }
}

/** Collects the callers that have the same finding about the same service. */
class CallGroups<Finding> {
  readonly #groups = new Map<string, Finding & Calls & { readonly callers: string[] }>();

  add(service: string, caller: string, findings: readonly Finding[]): void {
    for (const finding of findings) {
      const key = `${service} ${JSON.stringify(finding)}`;
      const known = this.#groups.get(key);
      if (known === undefined) this.#groups.set(key, { service, callers: [caller], ...finding });
      else known.callers.push(caller);
    }
  }

  list(): (Finding & Calls)[] {
    return [...this.#groups.values()].sort((a, b) => b.callers.length - a.callers.length);
  }
}
