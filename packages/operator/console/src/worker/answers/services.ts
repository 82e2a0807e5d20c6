import type { ResolvedRoute, RouteModel } from "@ringwall/client";
import {
  type EndpointView,
  endpointViews,
  type FleetSnapshot,
  matchesFilter,
  parseFilter,
  routeModelOf,
} from "@ringwall/client";
import { compareBytes } from "@ringwall/labels";
import type { WorkloadSpec } from "@ringwall/policy";
import { routeTitle } from "@ringwall/routes";
import type { ServiceRow, ServicesAnswer } from "../../shared/services.ts";
import type { FleetView } from "../fleet-view.ts";
import { filterableMembers, readFilter } from "../typed-filter.ts";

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
  /** All of them, in lists that several routes share. */
  readonly lists: (readonly WorkloadSpec[])[];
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
    const model = routeModelOf(estate);
    const sorted = [...callersByRoute(model)].sort(([, a], [, b]) => b.count - a.count);
    return {
      estate,
      model,
      endpoints: Map.groupBy(
        endpointViews(estate).filter(({ refused }) => refused === ""),
        ({ service }) => service,
      ),
      routes: Map.groupBy(sorted, ([{ service }]) => service),
    };
  });
}

function callersByRoute(model: RouteModel): Map<ResolvedRoute, Callers> {
  const found = new Map<ResolvedRoute, Callers>();
  const add = (route: ResolvedRoute, specs: readonly WorkloadSpec[]) => {
    const callers = found.get(route) ?? { first: [], lists: [], count: 0 };
    callers.first.push(
      ...specs.slice(0, CALLERS_SAMPLED - callers.first.length).map(({ id }) => id),
    );
    callers.lists.push(specs);
    callers.count += specs.length;
    found.set(route, callers);
  };
  const fleet = model.fleet.filter(({ workload }) => workload.presence !== "expired");
  for (const caller of fleet) {
    for (const route of model.routesOf(caller)) add(route, [caller.workload]);
  }
  for (const [routes, pods] of Map.groupBy(fleet, (caller) => model.followedOf(caller))) {
    const specs = pods.map(({ workload }) => workload);
    for (const route of routes.values()) add(route, specs);
  }
  return found;
}

/**
 * Returns a test for services. A word that is part of some service's name tests the names. The other
 * terms must match one of the service's endpoints.
 */
function serviceMatcher(
  fleetView: FleetView,
  { endpoints }: ServiceIndex,
  names: readonly string[],
  typed: string,
): (service: string) => boolean {
  const isNamed = (service: string, term: string) =>
    term
      .replace(/^!/, "")
      .toLowerCase()
      .split("|")
      .some((part) => service.includes(part));
  const members = filterableMembers(fleetView);
  const { terms, ...rest } = parseFilter(readFilter(typed).text, members);
  const byName = terms.filter(
    ({ text, absentLabel }) =>
      absentLabel === undefined && names.some((name) => isNamed(name, text)),
  );
  const filter = { ...rest, terms: terms.filter((term) => !byName.includes(term)) };
  const testsEndpoints = filter.terms.length > 0 || Object.keys(filter.selector).length > 0;
  const byId = new Map(testsEndpoints ? members.map((member) => [member.id, member]) : []);
  // An address of an EndpointSlice is no workload.
  const isWanted = ({ workload: id, addresses }: EndpointView) =>
    matchesFilter(filter, byId.get(id) ?? { id, labels: {}, mode: "", state: "", addresses });
  return (service) =>
    byName.every(({ text, isNegated }) => isNamed(service, text) !== isNegated) &&
    (!testsEndpoints || (endpoints.get(service) ?? []).some(isWanted));
}

/** Lists the served and called services that match `filter`. Undefined while the fleet is loading. */
export function servicesAnswer(fleetView: FleetView, filter: string): ServicesAnswer | undefined {
  const index = serviceIndex(fleetView);
  if (index === undefined) return undefined;
  const names = [...new Set([...index.endpoints.keys(), ...index.routes.keys()])];
  const rows = names
    .filter(serviceMatcher(fleetView, index, names, filter))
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
