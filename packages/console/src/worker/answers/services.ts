import { type ResolvedRoute, RouteModel } from "@ringwall/analysis";
import { groupBy } from "@ringwall/basics";
import { type EndpointView, endpointViews, type FleetSnapshot } from "@ringwall/client";
import { compareBytes } from "@ringwall/labels";
import { routeTitle } from "@ringwall/routes";
import type { ServiceRow, ServicesAnswer } from "../../shared/services.ts";
import type { FleetView } from "../fleet-view.ts";

const MAX_LISTED = 300;
const STATES: readonly ServiceRow["state"][] = [
  "empty",
  "refusing",
  "panicking",
  "fallback",
  "healthy",
];

/** The callers of a route. Every pod has all producer routes, so only the first are named. */
export interface Callers {
  readonly first: string[];
  count: number;
}

/** The flows of so many callers of each route are enough to show its shares. */
const CALLERS_SAMPLED = 50;

/** The fleet's services. */
export interface ServiceIndex {
  readonly estate: FleetSnapshot;
  readonly model: RouteModel;
  readonly endpoints: ReadonlyMap<string, readonly EndpointView[]>;
  /** For each called service: its routes with their callers, the most callers first. */
  readonly routes: ReadonlyMap<string, readonly (readonly [ResolvedRoute, Callers])[]>;
}

/** Undefined while the fleet is loading. */
export function serviceIndex(fleetView: FleetView): ServiceIndex | undefined {
  const estate = fleetView.ruled;
  if (estate === undefined) return undefined;
  return fleetView.cached("services", fleetView.rulesStamp, () => {
    const specs = estate.workloads.map(({ workload }) => workload);
    const model = new RouteModel(estate.configuration, specs);
    const sorted = [...callersByRoute(model)].sort(([, a], [, b]) => b.count - a.count);
    return {
      estate,
      model,
      endpoints: groupBy(
        endpointViews(estate).filter(({ refused }) => refused === ""),
        ({ service }) => service,
      ),
      routes: groupBy(sorted, ([{ service }]) => service),
    };
  });
}

function callersByRoute(model: RouteModel): Map<ResolvedRoute, Callers> {
  const found = new Map<ResolvedRoute, Callers>();
  const add = (route: ResolvedRoute, ids: readonly string[]) => {
    const callers = found.get(route) ?? { first: [], count: 0 };
    callers.first.push(...ids.slice(0, CALLERS_SAMPLED - callers.first.length));
    callers.count += ids.length;
    found.set(route, callers);
  };
  const fleet = model.fleet.filter(({ workload }) => workload.presence !== "expired");
  for (const caller of fleet) {
    for (const route of model.routesOf(caller)) add(route, [caller.workload.id]);
  }
  for (const [routes, pods] of groupBy(fleet, (caller) => model.followedOf(caller))) {
    const ids = pods.map(({ workload }) => workload.id);
    for (const route of routes.values()) add(route, ids);
  }
  return found;
}

/** Lists the served and called services whose names contain `filter`. Undefined while the fleet is loading. */
export function servicesAnswer(fleetView: FleetView, filter: string): ServicesAnswer | undefined {
  const index = serviceIndex(fleetView);
  if (index === undefined) return undefined;
  const rows = [...new Set([...index.endpoints.keys(), ...index.routes.keys()])]
    .filter((service) => service.includes(filter.trim().toLowerCase()))
    .map((service): ServiceRow => {
      const [endpoints, routes] = [
        index.endpoints.get(service) ?? [],
        index.routes.get(service) ?? [],
      ];
      const countWorkloads = (some: readonly EndpointView[]) =>
        new Set(some.map(({ workload }) => workload)).size;
      return {
        service,
        endpoints: countWorkloads(endpoints),
        healthy: countWorkloads(endpoints.filter(({ health }) => health === "healthy")),
        callers: routes.reduce((sum, [, callers]) => sum + callers.count, 0),
        routes: [...new Set(routes.map(([{ route }]) => (route ? routeTitle(route) : "")))],
        state:
          STATES.find((state) => routes.some(([route]) => stateOf(route) === state)) ?? "healthy",
      };
    })
    .sort(
      (a, b) =>
        STATES.indexOf(a.state) - STATES.indexOf(b.state) ||
        Number(b.callers > 0) - Number(a.callers > 0) ||
        compareBytes(a.service, b.service),
    );
  return { rows: rows.slice(0, MAX_LISTED), total: rows.length };
}

function stateOf({ state, refusedPorts, fallbackPorts }: ResolvedRoute): ServiceRow["state"] {
  if (refusedPorts.length > 0) return "refusing";
  return state === "healthy" && fallbackPorts.length > 0 ? "fallback" : state;
}
