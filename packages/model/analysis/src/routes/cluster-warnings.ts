/** Says where a route with `clusterIP` differs from kube-proxy, and where it leaves calls to it. */

import { isIpv6 } from "@ringwall/addresses";
import { essentialServiceMessage, unknownSlicesMessage } from "@ringwall/policy";
import type { ClusterRouting, ResolvedRoute } from "./resolved-route.ts";
import { listed, portText, type RouteWarning } from "./route-texts.ts";

export function clusterWarnings(resolved: ResolvedRoute): RouteWarning[] {
  const { service: name, route, cluster, families } = resolved;
  if (cluster === undefined) return [];
  const { service, ports } = cluster;
  const left = (message: string): RouteWarning[] => [{ kind: "kube-proxy", message }];
  if (service === undefined)
    return left(`the cluster has no Service ${name}, so clusterIP has no effect`);
  if (service.essential) return left(essentialServiceMessage(name, service.essential));
  if (service.addresses.length === 0)
    return left("the Service is headless, so pods dial its endpoints directly and miss the route");
  const taken = new Set(ports.map(portText));
  // A followed route leaves the ports that it does not name to kube-proxy on purpose.
  const isMeant = (port: string) =>
    !route?.followed || route.split.some((each) => each.port?.dialled === port);
  const missing = service.ports.filter((port) => !taken.has(port) && isMeant(port));
  // A followed route has only the families of the ports that it takes.
  const withheld = (route?.followed ? [] : service.addresses).filter(
    (address) => !families.includes(isIpv6(address) ? 6 : 4),
  );
  return [
    ...[missing, withheld].flatMap((some) =>
      some.length > 0 ? left(`calls to ${listed(some)} stay with kube-proxy`) : [],
    ),
    ...noShareWarnings(resolved),
    ...ignoredSettings(cluster).map(
      (setting): RouteWarning => ({
        kind: "service-setting",
        message: `the route ignores ${setting}`,
      }),
    ),
  ];
}

/** Names the endpoints that kube-proxy would use in a fall-back, although the route does not. */
export function noShareWarnings({ cluster }: ResolvedRoute): RouteWarning[] {
  if (cluster?.service === undefined || cluster.unshared.length === 0) return [];
  const message = `the Service selects endpoints with no share, which get calls whenever kube-proxy takes over: ${listed(cluster.unshared)}`;
  return [{ kind: "no-share", message }];
}

/** Names the splits' Services whose hand-written endpoints the route may lack. */
export function sliceWarnings({ unknownSlices }: ResolvedRoute): RouteWarning[] {
  return unknownSlices.map(({ service, reason }) => ({
    kind: "slices-unknown",
    message: unknownSlicesMessage(service, reason),
  }));
}

function ignoredSettings({ service, hinted, unplaced, zoneOnly }: ClusterRouting): string[] {
  return [
    service?.hasSessionAffinity && "the Service's sessionAffinity",
    service?.hasLocalTrafficPolicy && "the Service's internalTrafficPolicy: Local",
    hinted.length > 0 &&
      `the topology-mode or hints of ${listed(hinted)}; it follows only trafficDistribution`,
    zoneOnly.length > 0 &&
      `PreferSameNode for ${listed(zoneOnly)}; a Gateway API route prefers only the zone`,
    unplaced.length > 0 &&
      `trafficDistribution for ${listed(unplaced)}, because the caller or an endpoint has no known node or zone`,
  ].filter((setting) => typeof setting === "string");
}
