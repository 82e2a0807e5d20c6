/** Resolves a ClusterIP or a route's virtual address to the endpoints that the rules see. */

import { isIpv6 } from "@ringwall/addresses";
import { type Configuration, containsCidr, parseNamedDestination } from "@ringwall/policy";
import { VIRTUAL_V4_CIDR, VIRTUAL_V6_CIDR } from "@ringwall/routes/virtual-addresses";
import { protocolName } from "@ringwall/wire";
import { hostRoute } from "../connections/address-classes.ts";
import type { ConnectionQuery } from "../explain/connection-paths.ts";
import { ExplainError } from "../explain/resolve-ends.ts";
import { RouteModel } from "../routes/route-model.ts";
import type { FleetModel } from "./fleet-model.ts";
import type { ServiceTarget } from "./verdict.ts";

const SERVICE_NAME = /^([^.]+)\.([^.]+)\.(svc(?:\..+)?|ringwall\.internal)$/;

interface Translation {
  readonly service: string;
  readonly endpoints: readonly ServiceTarget[];
  readonly isThroughKubeProxy?: true;
  /** The fraction of the calls that a followed route refuses. Absent if it refuses none. */
  readonly refusedShare?: number;
}

/**
 * Returns the service and endpoints behind the dialled address, or undefined if it is not
 * translated. Throws ExplainError if it is a service's address, but no endpoint is known.
 */
export function translate(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): Translation | undefined {
  const to = hostRoute(addressOfServiceName(configuration, fleet, query.to) ?? query.to);
  if (to === undefined || fleet.recordOf(to) !== undefined) return undefined;
  const found =
    throughRoute(configuration, fleet, { ...query, to }) ??
    throughClusterIp(fleet, { ...query, to });
  const refuse = (service: string, why: string) =>
    new ExplainError("address", `${query.to} is the address of the service ${service}, ${why}`);
  if (found === undefined) {
    const [, service] =
      Object.entries(fleet.selectorlessServices).find(([ip]) => hostRoute(ip) === to) ?? [];
    if (service === undefined) return undefined;
    throw refuse(service, "which has no selector; ask about an endpoint's address and port");
  }
  const usable = found.endpoints.filter(({ address }) => isIpv6(address) === isIpv6(to));
  if (usable.length === 0 && found.refusedShare !== undefined)
    throw refuse(found.service, "whose route refuses all calls to this port");
  if (usable.length === 0) throw refuse(found.service, "which has no ready endpoint for this port");
  const distinct = Map.groupBy(usable, (each) => JSON.stringify(each));
  return { ...found, endpoints: [...distinct.values()].flatMap((same) => same.slice(0, 1)) };
}

/** Returns the first address of the service that a name of the cluster's DNS or of a route stands for. */
function addressOfServiceName(
  configuration: Configuration,
  fleet: FleetModel,
  to: string,
): string | undefined {
  const [, name, namespace, zone] = SERVICE_NAME.exec(parseNamedDestination(to) ?? "") ?? [];
  if (zone === undefined) return undefined;
  const key = `${namespace}/${name}`;
  if (!zone.startsWith("svc"))
    return new RouteModel(configuration, fleet.workloads).addresses.get(key)?.v4;
  const ports = [...fleet.records.values()].flatMap(({ clusterPorts }) => clusterPorts);
  return (
    ports.find(({ service }) => service === key)?.addresses[0] ??
    Object.entries(fleet.selectorlessServices).find(([, service]) => service === key)?.[0]
  );
}

function throughClusterIp(fleet: FleetModel, query: ConnectionQuery): Translation | undefined {
  let service: string | undefined;
  const [ready, terminating]: [ServiceTarget[], ServiceTarget[]] = [[], []];
  for (const { id: workload, clusterPorts, addresses, rows } of fleet.records.values()) {
    for (const each of clusterPorts) {
      if (!each.addresses.some((address) => hostRoute(address) === query.to)) continue;
      service = each.service;
      const port = each.terminatingPort ?? each.targetPort;
      if (port === 0 || each.port !== query.port || each.protocol !== query.protocol) continue;
      // A host-network pod has its node's addresses only in its rows.
      const serving = [...addresses, ...rows.flatMap(({ address }) => address || [])];
      const list = each.terminatingPort === undefined ? ready : terminating;
      list.push(...serving.map((address) => ({ workload, address, port })));
    }
  }
  const endpoints = ready.length > 0 ? ready : terminating;
  return service === undefined ? undefined : { service, endpoints, isThroughKubeProxy: true };
}

function throughRoute(
  configuration: Configuration,
  fleet: FleetModel,
  { from, to, port, protocol }: ConnectionQuery,
): Translation | undefined {
  const id = fleet.networkOwnerOf(fleet.recordOf(from)?.id ?? "");
  const isVirtual = containsCidr(isIpv6(to) ? VIRTUAL_V6_CIDR : VIRTUAL_V4_CIDR, to);
  const dialled = configuration.clusterServices?.find(({ addresses }) =>
    addresses.map(hostRoute).includes(to),
  );
  if (!isVirtual && dialled === undefined) return undefined;
  const routes = new RouteModel(configuration, fleet.workloads);
  const caller = routes.fleet.find(({ workload }) => workload.id === id);
  const followed = caller && dialled && routes.followedOf(caller).get(dialled.name);
  const service =
    followed?.service ??
    caller?.outbounds.find(
      (name) =>
        name === dialled?.name ||
        hostRoute(routes.addresses.get(name)?.[isIpv6(to) ? "v6" : "v4"] ?? "") === to,
    );
  if (caller === undefined || service === undefined) return undefined;
  const route = followed ?? routes.namedRouteOf(caller, service);
  const ports = (isVirtual ? route.ports : (route.cluster?.ports ?? []))
    .filter((each) => each.servicePort === port && each.protocol === protocolName(protocol))
    .filter(({ family }) => (family === 6) === isIpv6(to));
  const endpoints = ports
    .flatMap((each) => each.endpoints)
    .map(({ share: _, slice: __, ...target }) => target);
  if (!isVirtual && route.cluster?.refusedPorts.includes(`${protocolName(protocol)}/${port}`))
    return { service, endpoints: [], refusedShare: 1 };
  const { refusedSplits, shares = [] } = ports[0] ?? {};
  const refusedShare = refusedSplits?.reduce((sum, at) => sum + (shares[at] ?? 0), 0);
  if (refusedShare !== undefined) return { service, endpoints, refusedShare };
  // What a route does not take over stays with kube-proxy.
  return isVirtual || endpoints.length > 0 ? { service, endpoints } : undefined;
}
