import {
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
import { groupBy, OperatorError } from "@ringwall/basics";
import { explainRoute, type Route, type RouteVerdict, type SplitShare } from "@ringwall/routes";
import { withSizeLimitError } from "./connection-effect.ts";
import { type FleetSnapshot, findWorkload } from "./fleet.ts";
import { formatIdList } from "./id-list.ts";

/** Where the calls to one port of one virtual address go. */
export interface PortView extends RoutedPort {
  /** `denied` is true if the rules of either end deny the caller's connections to the endpoint. */
  readonly endpoints: readonly (RoutedEndpoint & { readonly denied: boolean })[];
}

/** Which route a workload takes to a service, and why. */
export interface RouteView
  extends Pick<ResolvedRoute, "state" | "excluded" | "refusedPorts" | "fallbackPorts"> {
  readonly outbounds: readonly string[];
  readonly isDeclared: boolean;
  /** Undefined for the implicit route. */
  readonly selected: Route | undefined;
  /** Each split's share of the calls to the first port that is not secondary. Empty for the implicit route. */
  readonly shares: readonly SplitShare[];
  /** False if the splits' shares differ between such ports. */
  readonly isUniform: boolean;
  readonly ports: readonly PortView[];
  /** The endpoints that get no calls now, but may after a failover. */
  readonly standby: readonly PortView[];
  /** The ClusterIPs at which a pod takes the route. */
  readonly clusterIps: readonly string[];
  readonly verdicts: readonly RouteVerdict[];
  readonly warnings: readonly RouteWarning[];
}

/**
 * Evaluates every route for a calling workload and a service. Throws OperatorError if either is
 * unknown.
 */
export function routeView(
  estate: FleetSnapshot,
  model: FleetModel,
  id: string,
  service: string,
): RouteView {
  const caller = findWorkload(estate, id);
  checkService(estate, service);
  const { configuration } = estate;
  const workloads = estate.workloads.map(({ workload }) => workload);
  const { selected, verdicts } = explainRoute(dataplaneOf(caller), service, configuration.routes);
  const route = new RouteModel(configuration, workloads).routeOf(caller, service);
  const denials = withSizeLimitError(() =>
    new RouteDenials({ configuration, workloads, model }, [caller.workload], [route]).denied(
      caller.workload,
      route,
    ),
  );
  const denied = new Set(denials.flatMap(({ endpoints }) => endpoints));
  const primary = route.ports.filter(({ isSecondary }) => !isSecondary);
  const first = primary[0]?.shares ?? [];
  const viewOf = (port: RoutedPort): PortView => ({
    ...port,
    endpoints: port.endpoints.map((each) => ({ ...each, denied: denied.has(each) })),
  });
  return {
    outbounds: caller.outbounds,
    isDeclared: caller.outbounds.includes(service),
    selected,
    shares: (selected === undefined ? [] : route.splits).map((split, at) => {
      const { key, weight, tags, level, endpoints, candidates } = split;
      // A fallback that is not needed uses no endpoint, so all that it has are counted.
      const fallback = level !== undefined && { level, endpoints: endpoints || candidates };
      return { key, weight, tags, endpoints, share: first[at] ?? 0, ...fallback };
    }),
    isUniform: primary.every(({ shares }) => shares.join() === first.join()),
    ports: route.ports.map(viewOf),
    standby: route.standby.map(viewOf),
    refusedPorts: route.refusedPorts,
    fallbackPorts: route.fallbackPorts,
    clusterIps: [...new Set(route.cluster?.ports.map(({ virtualAddress }) => virtualAddress))],
    verdicts,
    state: route.state,
    excluded: route.excluded,
    warnings: [
      ...endpointWarnings(route),
      ...podWarnings(caller.workload, route),
      ...denialWarnings(route, denials),
    ],
  };
}

/** Says what a route does when an endpoint fails. Empty for a route without such options. */
export function failoverNotes({ selected, standby }: RouteView): string[] {
  const waiting = standby.flatMap(({ endpoints }) => endpoints.map(({ workload }) => workload));
  return [
    waiting.length > 0 && `standing by: ${formatIdList([...new Set(waiting)].sort())}`,
    selected?.refuseFailing && "refuses calls instead of using failing or expired endpoints",
    selected?.resetConnections && "resets the connections to an endpoint that it stops using",
  ].filter((note) => typeof note === "string");
}

/** Groups the ports on which the same workloads get the same shares. */
export function alikePorts(
  ports: readonly PortView[],
): { readonly title: string; readonly endpoints: readonly WorkloadShare[] }[] {
  const described = ports.map((port) => ({ port, endpoints: workloadShares(port) }));
  const familiesOf = (some: readonly PortView[], name: string) =>
    some.filter((port) => portText(port) === name).map(({ family }) => family);
  return Array.from(
    groupBy(described, ({ endpoints }) => JSON.stringify(endpoints)).values(),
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
    groupBy(endpoints, ({ workload }) => workload),
    ([workload, own]) => ({
      workload,
      percent: percentText(own.reduce((sum, { share }) => sum + share, 0)),
      denied: own.some(({ denied }) => denied),
    }),
  );
}

/** Rejects an unknown service, because a typo would otherwise appear to use the implicit route. */
function checkService({ workloads }: FleetSnapshot, service: string): void {
  const known = new Set(
    workloads.flatMap(({ workload, outbounds }) => [
      ...workload.rows.map((row) => row.service),
      ...outbounds,
    ]),
  );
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
