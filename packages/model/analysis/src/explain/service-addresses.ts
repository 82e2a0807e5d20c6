/** Finds the ClusterIPs and the routes' virtual addresses in a prefix. */
import { type Configuration, containsCidr } from "@ringwall/policy";
import { VIRTUAL_V4_CIDR, VIRTUAL_V6_CIDR } from "@ringwall/routes/virtual-addresses";
import { protocolName } from "@ringwall/wire";
import { bareAddress, hostRoute } from "../connections/address-classes.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";
import { RouteModel } from "../routes/route-model.ts";
import type { TrafficQuery } from "./connection-paths.ts";

interface PrefixCalls extends TrafficQuery {
  readonly prefix: string;
  /** The ids of the calling workloads. */
  readonly callers: readonly string[];
}

/**
 * Returns the addresses in a prefix at which a service has the port in question. The ports of a
 * Service without a selector are unknown, so its address always counts.
 */
export function serviceAddressesIn(
  configuration: Configuration,
  fleet: FleetModel,
  calls: PrefixCalls,
): string[] {
  const clusterIps = [...fleet.records.values()]
    .flatMap(({ clusterPorts }) => clusterPorts)
    .filter(({ port, protocol }) => port === calls.port && protocol === calls.protocol)
    .flatMap(({ addresses }) => addresses);
  const all = [
    ...new Set(clusterIps),
    ...Object.keys(fleet.selectorlessServices),
    ...routedAddresses(configuration, fleet, calls),
  ];
  return [...new Set(all.flatMap((address) => hostRoute(address) ?? []))]
    .filter((route) => containsCidr(calls.prefix, route) && fleet.recordOf(route) === undefined)
    .map(bareAddress);
}

/** Returns the addresses that the callers' routes translate on the port in question. */
function routedAddresses(
  configuration: Configuration,
  fleet: FleetModel,
  { prefix, callers, port, protocol }: PrefixCalls,
): string[] {
  const clusterIps = new Map(
    configuration.clusterServices?.map(({ name, addresses }) => [name, addresses]),
  );
  const mayHoldAny = [VIRTUAL_V4_CIDR, VIRTUAL_V6_CIDR, ...[...clusterIps.values()].flat()]
    .map((each) => hostRoute(each) ?? each)
    .some((each) => containsCidr(prefix, each) || containsCidr(each, prefix));
  if (!mayHoldAny) return [];
  const routes = new RouteModel(configuration, fleet.workloads);
  const ids = new Set(callers.map((id) => fleet.networkOwnerOf(id)));
  const isAsked = (each: { readonly servicePort: number; readonly protocol: string }): boolean =>
    each.servicePort === port && each.protocol === protocolName(protocol);
  const found: string[] = [];
  for (const caller of routes.fleet.filter(({ workload }) => ids.has(workload.id))) {
    const named = caller.outbounds.map(
      (name) => [name, routes.namedRouteOf(caller, name)] as const,
    );
    for (const [name, { ports }] of named) {
      const virtual = routes.addresses.get(name);
      if (virtual === undefined) continue;
      found.push(...ports.filter(isAsked).map(({ family }) => virtual[family === 6 ? "v6" : "v4"]));
    }
    for (const [name, { cluster }] of [...named, ...routes.followedOf(caller)])
      if (cluster?.ports.some(isAsked)) found.push(...(clusterIps.get(name) ?? []));
  }
  return found;
}
