/** Previews how a change moves calls between endpoints, and what goes wrong with them. */

import { groupBy } from "@ringwall/basics";
import {
  type Configuration,
  hasClusterRoutes,
  isHostedPod,
  type WorkloadSpec,
} from "@ringwall/policy";
import {
  type Route,
  routeName,
  SERVICE_TAG,
  selectorMatches,
  serviceOf,
  type Tags,
  WILDCARD,
} from "@ringwall/routes";
import type { ResolvedRoute } from "./resolved-route.ts";
import { type DenialScope, RouteDenials } from "./route-denials.ts";
import { RouteModel } from "./route-model.ts";
import {
  denialWarnings,
  endpointWarnings,
  lostPorts,
  podWarnings,
  portText,
  type RouteWarning,
  resetWarnings,
} from "./route-warnings.ts";

/** The fraction of a caller's connections that goes to the endpoints with certain tags. */
export interface RouteShare {
  /** The `service` tag is included only if it differs from the service that was called. */
  readonly tags: Tags;
  /** From 0 to 1; 0 if no endpoint has the tags, whatever the weight is. */
  readonly share: number;
  /** Present for a fallback, whose share is also 0 while it is not needed. */
  readonly fallback?: true;
}

/** Some callers of a service. */
interface Calls {
  readonly service: string;
  /** Ids of the callers, in registry order. */
  readonly callers: readonly string[];
}

/** A change in how connections to a service are split between its endpoints. */
export interface RouteMove extends Calls {
  /** The ports that it concerns, such as `tcp/80`. Absent if it concerns all of them. */
  readonly ports?: readonly string[];
  readonly before: readonly RouteShare[];
  readonly after: readonly RouteShare[];
}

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

type Shift = Omit<RouteMove, keyof Calls>;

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
  const newer = new RouteModel(after, workloads);
  const calls = listCalls(new RouteModel(before, workloads), newer);
  const callers = calls.map(({ caller }) => caller);
  const scope = { workloads, model };
  const routesOf = (side: "was" | "now") => new Set(calls.flatMap((call) => call[side] ?? []));
  const denials = new RouteDenials(
    { ...scope, configuration: after, before, weakened },
    callers,
    routesOf("now"),
  );
  let formerDenials: RouteDenials | undefined;
  const wasDenied = (caller: WorkloadSpec, was: ResolvedRoute) => {
    formerDenials ??= new RouteDenials(
      { ...scope, configuration: before },
      callers,
      routesOf("was"),
    );
    return denialWarnings(was, formerDenials.denied(caller, was));
  };
  const edited = editedRoutes(before, after);
  const moves = new CallGroups<Shift>();
  const warnings = new CallGroups<RouteWarning>();
  for (const alike of groupCalls(calls)) {
    const [{ was, now }] = alike;
    const shifts = was === undefined ? [] : shiftsOf(was, now);
    const former = was && shifts.length === 0 ? was : undefined;
    const shared = [
      ...(was === undefined || !was.cluster !== !now.cluster
        ? []
        : [...lostPorts(was, now), ...resetWarnings(was, now)]),
      ...without(endpointWarnings(now), () => (former ? endpointWarnings(former) : [])),
    ];
    for (const { caller } of alike) {
      const denied = denialWarnings(now, denials.denied(caller, now));
      moves.add(now.service, caller.id, shifts);
      warnings.add(now.service, caller.id, [
        ...shared,
        ...without(denied, () => (former ? wasDenied(caller, former) : [])),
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
    const were = byService(older.routesOf(older.fleet[at] ?? each));
    const are = byService(newer.routesOf(each));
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

/** Compares the splits' shares on each port. Ports with the same change are listed together. */
function shiftsOf(was: ResolvedRoute, now: ResolvedRoute): Shift[] {
  const byFamily = was.isMixed || now.isMixed;
  const nameOf = (port: ResolvedRoute["ports"][number]) =>
    `${portText(port)}${byFamily ? ` over IPv${port.family}` : ""}`;
  const sharesOn = ({ service, splits, ports }: ResolvedRoute, name: string) => {
    const port = ports.find((each) => nameOf(each) === name);
    return splits.map(({ tags, level }, at) => {
      const { [SERVICE_TAG]: own, ...rest } = tags;
      const share = port?.shares[at] ?? 0;
      return {
        tags: own === service ? rest : tags,
        share,
        ...(level !== undefined && { fallback: true as const }),
      };
    });
  };
  const all = [...was.ports, ...now.ports];
  const secondary = new Set(all.filter(({ isSecondary }) => isSecondary).map(nameOf));
  const names = [...new Set(all.map(nameOf))].filter((name) => !secondary.has(name));
  const each = (names.length === 0 ? [""] : names).map((name) => ({
    name,
    shift: { before: sharesOn(was, name), after: sharesOn(now, name) },
  }));
  const groups = [...groupBy(each, ({ shift }) => JSON.stringify(shift)).values()];
  return groups.flatMap((same) => {
    const shift = same[0]?.shift;
    if (!shift || JSON.stringify(shift.before) === JSON.stringify(shift.after)) return [];
    return groups.length === 1 ? shift : { ports: same.map(({ name }) => name), ...shift };
  });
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
