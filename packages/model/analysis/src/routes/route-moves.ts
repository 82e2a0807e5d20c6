/** Previews how a change moves calls between endpoints, and what goes wrong with them. */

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
  readonly oldRoute: ResolvedRoute | undefined;
  readonly newRoute: ResolvedRoute;
}

/** Returns the endpoints of a route that the rules deny to a caller. */
type FindDenied = (caller: WorkloadSpec, route: ResolvedRoute) => readonly DeniedEndpoints[];

/** The denials under the rules before and after the change. */
interface Denials {
  readonly before: FindDenied;
  readonly after: FindDenied;
}

type Followed = ReadonlyMap<string, ResolvedRoute>;

/**
 * The services whose followed routes differ between two pods. Every pod has all producer routes, so a
 * preview looks only at these. What a change of rules does to the others shows as connections.
 */
const changedServices = memoize((oldRoutes: Followed) =>
  memoize((newRoutes: Followed) =>
    [...new Set([...oldRoutes.keys(), ...newRoutes.keys()])].filter(
      (service) => stateText(oldRoutes.get(service)) !== stateText(newRoutes.get(service)),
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
  const newModel = modelOf(after);
  const calls = listCalls(modelOf(before), newModel);
  const denials = denialsOf(calls, { workloads, model, weakened }, before, after);
  const edited = editedRoutes(before, after);
  const moves = new CallGroups<Shift>();
  const warnings = new CallGroups<RouteWarning>();
  for (const alike of groupCalls(calls)) {
    const [{ oldRoute, newRoute }] = alike;
    const { service, route } = newRoute;
    const shifts = oldRoute === undefined ? [] : shiftsOf(oldRoute, newRoute);
    // If no calls move, the warnings that the old route had are not repeated.
    const baseline = shifts.length === 0 ? oldRoute : undefined;
    const shared = [
      ...portWarnings(oldRoute, newRoute),
      ...without(endpointWarnings(newRoute), () => (baseline ? endpointWarnings(baseline) : [])),
    ];
    for (const call of alike) {
      const { caller } = call;
      moves.add(service, caller.id, hasUnknownShares(newRoute) ? [] : shifts);
      warnings.add(service, caller.id, [
        ...shared,
        ...newDenialWarnings(call, baseline, denials),
        ...(route && edited.has(route) ? podWarnings(caller, newRoute) : []),
      ]);
    }
  }
  for (const { service, caller, warning } of missedCallers(newModel, [...edited])) {
    warnings.add(service, caller, [warning]);
  }
  return { moves: moves.list(), routeWarnings: warnings.list() };
}

function listCalls(oldModel: RouteModel, newModel: RouteModel): Call[] {
  const byService = (routes: readonly ResolvedRoute[]) =>
    new Map(routes.map((route) => [route.service, route]));
  // Until a route takes over a ClusterIP, and afterwards, kube-proxy spreads the pod's calls.
  const dialled = (model: RouteModel, service: string, route: ResolvedRoute | undefined) =>
    route?.cluster ? route : model.implicitRouteOf(service);
  return newModel.fleet.flatMap((newMember, at) => {
    const { workload: caller } = newMember;
    if (caller.presence === "expired") return [];
    const oldMember = oldModel.fleet[at] ?? newMember;
    const oldRoutes = byService(oldModel.routesOf(oldMember));
    const newRoutes = byService(newModel.routesOf(newMember));
    const oldFollowed = oldModel.followedOf(oldMember);
    const newFollowed = newModel.followedOf(newMember);
    for (const service of changedServices(oldFollowed)(newFollowed)) {
      const [oldRoute, newRoute] = [oldFollowed.get(service), newFollowed.get(service)];
      if (oldRoute !== undefined) oldRoutes.set(service, oldRoute);
      if (newRoute !== undefined) newRoutes.set(service, newRoute);
    }
    return [...new Set([...newRoutes.keys(), ...oldRoutes.keys()])].flatMap((service): Call[] => {
      const [oldRoute, newRoute] = [oldRoutes.get(service), newRoutes.get(service)];
      if (!oldRoute?.cluster && !newRoute?.cluster)
        return newRoute ? [{ caller, oldRoute, newRoute }] : [];
      return [
        {
          caller,
          oldRoute: dialled(oldModel, service, oldRoute),
          newRoute: dialled(newModel, service, newRoute),
        },
      ];
    });
  });
}

/** Evaluates the old rules only on first use, because most previews do not need them. */
function denialsOf(
  calls: readonly Call[],
  { weakened, ...scope }: Pick<DenialScope, "workloads" | "model" | "weakened">,
  before: Configuration,
  after: Configuration,
): Denials {
  const callers = calls.map(({ caller }) => caller);
  const newDenials = new RouteDenials(
    { ...scope, configuration: after, before, weakened },
    callers,
    new Set(calls.map(({ newRoute }) => newRoute)),
  );
  let oldDenials: RouteDenials | undefined;
  return {
    after: (caller, route) => newDenials.denied(caller, route),
    before(caller, route) {
      oldDenials ??= new RouteDenials(
        { ...scope, configuration: before },
        callers,
        new Set(calls.flatMap(({ oldRoute }) => oldRoute ?? [])),
      );
      return oldDenials.denied(caller, route);
    },
  };
}

/** True if kube-proxy keeps the calls, and also sends them to endpoints that the route lacks. */
function hasUnknownShares({ cluster, unknownSlices }: ResolvedRoute): boolean {
  return cluster?.ports.length === 0 && unknownSlices.length > 0;
}

function isFollowed(resolved: ResolvedRoute | undefined): boolean {
  return Boolean(resolved?.route?.followed);
}

/**
 * Warns of lost ports and of resets. Followed routes get no such warnings, and neither does a
 * ClusterIP that moves to or from kube-proxy.
 */
function portWarnings(
  oldRoute: ResolvedRoute | undefined,
  newRoute: ResolvedRoute,
): RouteWarning[] {
  if (oldRoute === undefined || isFollowed(oldRoute) || isFollowed(newRoute)) return [];
  const hadClusterIP = oldRoute.cluster !== undefined;
  const hasClusterIP = newRoute.cluster !== undefined;
  if (hadClusterIP !== hasClusterIP) return [];
  return [...lostPorts(oldRoute, newRoute), ...resetWarnings(oldRoute, newRoute)];
}

/** Warns of the endpoints that the rules deny to a caller, except as they did for `baseline`. */
function newDenialWarnings(
  { caller, oldRoute, newRoute }: Call,
  baseline: ResolvedRoute | undefined,
  denials: Denials,
): readonly RouteWarning[] {
  const denied = denials.after(caller, newRoute);
  // Most pods that a producer route applies to never call the Service, and may not.
  const isNeverAllowed =
    (isFollowed(oldRoute) || isFollowed(newRoute)) &&
    isAllDenied(newRoute, denied) &&
    (oldRoute === undefined || isAllDenied(oldRoute, denials.before(caller, oldRoute)));
  if (isNeverAllowed) return [];
  return without(denialWarnings(newRoute, denied), () =>
    baseline ? denialWarnings(baseline, denials.before(caller, baseline)) : [],
  );
}

function isAllDenied({ ports }: ResolvedRoute, denied: readonly DeniedEndpoints[]): boolean {
  return ports.every(
    (port) =>
      port.endpoints.length === (denied.find((each) => each.port === port)?.endpoints.length ?? 0),
  );
}

/** Groups the calls that take the same route before, and the same route after. */
function groupCalls(calls: readonly Call[]): (readonly [Call, ...Call[]])[] {
  return [...Map.groupBy(calls, ({ newRoute }) => newRoute).values()]
    .flatMap((same) => [...Map.groupBy(same, ({ oldRoute }) => oldRoute).values()])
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
