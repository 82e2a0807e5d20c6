import { type ResolvedRoute, RouteModel } from "@ringwall/analysis";
import { groupBy } from "@ringwall/basics";
import { type EndpointView, endpointViews, type FleetSnapshot } from "@ringwall/client";
import { compareBytes } from "@ringwall/labels";
import { append } from "@ringwall/policy";
import { routeName } from "@ringwall/routes";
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

/** The fleet's services. */
export interface ServiceIndex {
  readonly estate: FleetSnapshot;
  readonly model: RouteModel;
  readonly endpoints: ReadonlyMap<string, readonly EndpointView[]>;
  /** For each called service: its routes with their callers, the most callers first. */
  readonly routes: ReadonlyMap<string, readonly (readonly [ResolvedRoute, readonly string[]])[]>;
}

/** Undefined while the fleet is loading. */
export function serviceIndex(fleetView: FleetView): ServiceIndex | undefined {
  const estate = fleetView.ruled;
  if (estate === undefined) return undefined;
  return fleetView.cached("services", fleetView.rulesStamp, () => {
    const specs = estate.workloads.map(({ workload }) => workload);
    const model = new RouteModel(estate.configuration, specs);
    const callers = new Map<ResolvedRoute, string[]>();
    for (const caller of model.fleet.filter(({ workload }) => workload.presence !== "expired")) {
      for (const route of model.routesOf(caller)) append(callers, route, caller.workload.id);
    }
    const sorted = [...callers].sort(([, a], [, b]) => b.length - a.length);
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
        callers: routes.reduce((sum, [, callers]) => sum + callers.length, 0),
        routes: [...new Set(routes.map(([{ route }]) => (route ? routeName(route) : "")))],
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
