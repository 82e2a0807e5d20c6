import {
  type DeniedEndpoints,
  dataplaneOf,
  denialWarnings,
  endpointWarnings,
  type FleetModel,
  percentText,
  podWarnings,
  portText,
  type ResolvedRoute,
  RouteDenials,
  type RoutedEndpoint,
  type RoutedPort,
  RouteModel,
  type RouteWarning,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { isHostedPod, NAMESPACE_LABEL, type WorkloadSpec } from "@ringwall/policy";
import {
  explainRoute,
  type Route,
  type RouteVerdict,
  type SplitShare,
  servicesReached,
} from "@ringwall/routes";
import { withSizeLimitError } from "../change/connection-effect.ts";
import { type FleetSnapshot, findWorkload } from "../fleet/fleet.ts";
import { formatIdList } from "../text/id-list.ts";

/** Where the calls to one port of one virtual address go. */
export interface PortView extends RoutedPort {
  /** `denied` is true if the rules of either end deny the caller's connections to the endpoint. */
  readonly endpoints: readonly (RoutedEndpoint & { readonly denied: boolean })[];
}

/** Which route a workload takes to a service, and why. */
export interface RouteView
  extends Pick<ResolvedRoute, "state" | "excluded" | "refusedPorts" | "fallbackPorts"> {
  readonly outbounds: readonly string[];
  /** True if the caller's policy has a route to the service: an outbound's, or a followed one. */
  readonly isDeclared: boolean;
  /** True if no route takes a pod's calls to a Service, so that kube-proxy picks their endpoints. */
  readonly isLeftToKubeProxy: boolean;
  /** Undefined for the implicit route. */
  readonly selected: Route | undefined;
  /** Each split's share of the calls to the first port that is not secondary, or in a followed route, to its own port. Empty for the implicit route. */
  readonly shares: readonly SplitShare[];
  /** False if the splits' shares differ between such ports. */
  readonly isUniform: boolean;
  readonly ports: readonly PortView[];
  /** The endpoints that get no calls now, but may after a failover. */
  readonly standby: readonly PortView[];
  /** The ClusterIPs at which a pod takes the route. */
  readonly clusterIps: readonly string[];
  /** True if some split follows a Service's `trafficDistribution`. */
  readonly prefersNear: boolean;
  readonly verdicts: readonly RouteVerdict[];
  readonly warnings: readonly RouteWarning[];
}

const routeModels = new WeakMap<FleetSnapshot, RouteModel>();

/** Returns a snapshot's route model. It is built only once, because that reads every workload. */
export function routeModelOf(estate: FleetSnapshot): RouteModel {
  const model =
    routeModels.get(estate) ??
    new RouteModel(
      estate.configuration,
      estate.workloads.map(({ workload }) => workload),
    );
  routeModels.set(estate, model);
  return model;
}

/**
 * Evaluates every route for a calling workload and a service. Throws OperatorError if either is
 * unknown. With `byName`, it is for calls to the service's name, which no followed route takes.
 */
export function routeView(
  estate: FleetSnapshot,
  model: FleetModel,
  id: string,
  service: string,
  byName = false,
): RouteView {
  const caller = findWorkload(estate, id);
  checkService(estate, service);
  const { configuration } = estate;
  // A cluster can have thousands of followed routes to other Services.
  const routes = configuration.routes.filter(
    (each) => !each.followed || (!byName && servicesReached(each)?.has(service)),
  );
  const { selected, verdicts } = explainRoute(dataplaneOf(caller), service, routes);
  const resolver = routeModelOf(estate);
  const route = byName ? resolver.namedRouteOf(caller, service) : resolver.routeOf(caller, service);
  const [denials = []] = denialsOf(estate, model, route, [caller.workload]);
  const denied = new Set(denials.flatMap(({ endpoints }) => endpoints));
  const primary = route.ports.filter(({ isSecondary }) => !isSecondary);
  const first = primary[0]?.shares ?? [];
  const viewOf = (port: RoutedPort): PortView => ({
    ...port,
    endpoints: port.endpoints.map((each) => ({ ...each, denied: denied.has(each) })),
  });
  return {
    outbounds: caller.outbounds,
    isDeclared: caller.outbounds.includes(service) || selected?.followed === true,
    isLeftToKubeProxy:
      !byName &&
      selected === undefined &&
      isHostedPod(caller.workload) &&
      resolver.serversOf(service).some(({ workload }) => NAMESPACE_LABEL in workload.labels),
    selected,
    shares: (selected === undefined ? [] : route.splits).map((split, at) => {
      const { key, weight, tags, level, endpoints, candidates, port } = split;
      if (port !== undefined) {
        const own = route.ports.find((each) => portText(each) === port.dialled);
        return { key, weight, tags, port, endpoints, share: own?.shares[at] ?? 0 };
      }
      // A fallback that is not needed uses no endpoint, so all that it has are counted.
      const fallback = level !== undefined && { level, endpoints: endpoints || candidates };
      return { key, weight, tags, endpoints, share: first[at] ?? 0, ...fallback };
    }),
    isUniform:
      selected?.followed === true || primary.every(({ shares }) => shares.join() === first.join()),
    ports: route.ports.map(viewOf),
    standby: route.standby.map(viewOf),
    refusedPorts: route.refusedPorts,
    fallbackPorts: route.fallbackPorts,
    clusterIps: [...new Set(route.cluster?.ports.map(({ virtualAddress }) => virtualAddress))],
    prefersNear: route.cluster?.prefersNear === true,
    verdicts,
    state: route.state,
    excluded: route.excluded,
    warnings: [...endpointWarnings(route), ...callerWarnings(caller.workload, route, denials)],
  };
}

/** Returns the warnings of `routeView` for all callers of a route, each with those that get it. Throws OperatorError. */
export function routeWarnings(
  estate: FleetSnapshot,
  model: FleetModel,
  route: ResolvedRoute,
  callers: readonly WorkloadSpec[],
): Map<string, string[]> {
  const all = callers.map(({ id }) => id);
  const found = new Map(endpointWarnings(route).map(({ message }) => [message, all]));
  const denials = denialsOf(estate, model, route, callers);
  for (const [at, caller] of callers.entries()) {
    for (const { message } of callerWarnings(caller, route, denials[at] ?? [])) {
      const ids = found.get(message) ?? [];
      ids.push(caller.id);
      found.set(message, ids);
    }
  }
  return found;
}

function callerWarnings(
  caller: WorkloadSpec,
  route: ResolvedRoute,
  denials: readonly DeniedEndpoints[],
): RouteWarning[] {
  return [...podWarnings(caller, route), ...denialWarnings(route, denials)];
}

function denialsOf(
  { configuration, workloads: effective }: FleetSnapshot,
  model: FleetModel,
  route: ResolvedRoute,
  callers: readonly WorkloadSpec[],
): DeniedEndpoints[][] {
  const workloads = effective.map(({ workload }) => workload);
  return withSizeLimitError(() => {
    const denials = new RouteDenials({ configuration, workloads, model }, callers, [route]);
    return callers.map((caller) => denials.denied(caller, route));
  });
}

/** Says which endpoints a route prefers, and what it does when one fails. Empty for a route without such options. */
export function failoverNotes({ selected, standby, prefersNear }: RouteView): string[] {
  const waiting = standby.flatMap(({ endpoints }) => endpoints.map(({ workload }) => workload));
  return [
    prefersNear && "prefers endpoints near the caller, because of trafficDistribution",
    waiting.length > 0 && `standing by: ${formatIdList([...new Set(waiting)].sort())}`,
    selected?.refuseFailing && "refuses calls instead of using failing or expired endpoints",
    selected?.resetConnections && "resets the connections to an endpoint that it stops using",
    selected?.singleEndpoint && "expects one endpoint, and refuses calls while several pass",
  ].filter((note) => typeof note === "string");
}

/** Groups the ports on which the same workloads get the same shares. */
export function alikePorts(
  ports: readonly PortView[],
): { readonly title: string; readonly endpoints: readonly WorkloadShare[] }[] {
  const described = ports
    .filter(({ endpoints }) => endpoints.length > 0)
    .map((port) => ({ port, endpoints: workloadShares(port) }));
  const familiesOf = (some: readonly PortView[], name: string) =>
    some.filter((port) => portText(port) === name).map(({ family }) => family);
  return Array.from(
    Map.groupBy(described, ({ endpoints }) => JSON.stringify(endpoints)).values(),
    (same) => {
      const own = same.map(({ port }) => port);
      const titles = [...new Set(own.map(portText))].map((name) => {
        const families = familiesOf(own, name);
        return families.length < familiesOf(ports, name).length
          ? `${name} over IPv${families.join()}`
          : name;
      });
      return { title: titles.join(", "), endpoints: same[0]?.endpoints ?? [] };
    },
  );
}

/** A workload's share of one port's calls, at all its addresses together. */
interface WorkloadShare {
  readonly workload: string;
  readonly percent: string;
  readonly denied: boolean;
}

function workloadShares({ endpoints }: PortView): WorkloadShare[] {
  return Array.from(
    Map.groupBy(endpoints, ({ workload }) => workload),
    ([workload, own]) => ({
      workload,
      percent: percentText(own.reduce((sum, { share }) => sum + share, 0)),
      denied: own.some(({ denied }) => denied),
    }),
  );
}

/** Rejects an unknown service, because a typo would otherwise appear to use the implicit route. */
function checkService({ workloads, configuration }: FleetSnapshot, service: string): void {
  const known = new Set([
    ...workloads.flatMap(({ workload, outbounds }) => [
      ...workload.rows.map((row) => row.service),
      ...outbounds,
    ]),
    ...configuration.routes.flatMap((route) =>
      route.followed ? [...(servicesReached(route) ?? [])] : [],
    ),
  ]);
  if (known.has(service)) return;
  const name = service.slice(service.indexOf("/") + 1);
  const near = [...known].filter((each) => each.includes(name) || each.startsWith(service));
  throw new OperatorError("refused", `no workload serves or calls "${service}"`, {
    hint:
      near.length > 0
        ? `did you mean ${near.sort().slice(0, 5).join(", ")}?`
        : "`ringwall get endpoints` lists the services",
  });
}

/** Formats a candidate route's rank as its numbers of exact and wildcard matches. */
export function rankText({ rank }: RouteVerdict): string {
  return rank === undefined ? "-" : `${rank.exact} exact + ${rank.wildcard} *`;
}
