/** Says what about a route may surprise its author. */

import { isHostedPod, type WorkloadSpec } from "@ringwall/policy";
import { backendText, routeName, SERVICE_TAG, tagsText } from "@ringwall/routes";
import { clusterWarnings, noShareWarnings, sliceWarnings } from "./cluster-warnings.ts";
import type { ResolvedRoute, RoutedSplit } from "./resolved-route.ts";
import type { DeniedEndpoints } from "./route-denials.ts";
import { listed, portText, type RouteWarning } from "./route-texts.ts";

const MAP_PORT = "map it with endpoint.ringwall.io/service-ports";

const PANIC: RouteWarning = {
  kind: "panicking",
  message: "too few endpoints are healthy, so the route also uses others",
};
const WITHHELD_REASONS = {
  "old-agent": "the agent of the caller's node does not support the cluster's routes; upgrade it",
  "too-large": "the routes of this namespace have too many endpoints",
} as const;

/** Formats a share as a percentage. A share that is neither all nor nothing never looks like it. */
export function percentText(share: number): string {
  const percent = share * 100;
  const distance = Math.min(percent, 100 - percent);
  const digits = distance < 1e-6 ? 0 : Math.max(0, Math.ceil(-Math.log10(distance) - 1e-6));
  return `${percent.toFixed(digits)} %`;
}

/** Returns the warnings that follow from a route's endpoints alone. */
export function endpointWarnings(route: ResolvedRoute): RouteWarning[] {
  if (route.route?.followed) return [...sliceWarnings(route), ...followedWarnings(route)];
  if (route.state === "empty") return [...sliceWarnings(route), ...emptyWarnings(route)];
  return [
    ...sliceWarnings(route),
    ...(route.state === "panicking" ? [PANIC] : []),
    ...failoverWarnings(route),
    ...unservedPorts(route),
    ...familyWarnings(route),
    ...clusterWarnings(route),
  ];
}

/** Names the denied endpoints once for each port, or for each family if the families differ. */
export function denialWarnings(
  route: ResolvedRoute,
  denied: readonly DeniedEndpoints[],
): RouteWarning[] {
  const described = denied.map(({ port, endpoints }) => {
    const names = listed([...new Set(endpoints.map(({ workload }) => workload))]);
    const share = percentText(endpoints.reduce((sum, each) => sum + each.share, 0));
    const calls = route.standby.includes(port)
      ? "after a failover, calls"
      : `${share} of the calls`;
    return { port, text: `the rules deny ${names}, so ${calls} to ${portText(port)}` };
  });
  const messages = described.map(({ port, text }) => {
    const isAlike = described.filter((each) => each.text === text).length >= route.families.length;
    return `${text}${isAlike ? "" : ` over IPv${port.family}`} fail`;
  });
  return [...new Set(messages)].map((message) => ({ kind: "denied", message }));
}

/** Names the ports that had endpoints and have none, unless the whole route is empty. */
export function lostPorts(before: ResolvedRoute, after: ResolvedRoute): RouteWarning[] {
  const kept = new Set(after.ports.map(portText));
  const lost = [...new Set(before.ports.map(portText))].filter((port) => !kept.has(port));
  if (lost.length === 0 || after.state === "empty") return [];
  return [
    {
      kind: "port-lost",
      message: `no endpoint is left for ${listed(lost)}, so calls there ${after.cluster ? "stay with kube-proxy" : "fail"}`,
    },
  ];
}

/** Names the endpoints that a change takes out of a route with `resetConnections`. */
export function resetWarnings(before: ResolvedRoute, after: ResolvedRoute): RouteWarning[] {
  if (!after.route?.resetConnections) return [];
  const socketsOf = ({ ports }: ResolvedRoute) =>
    ports.flatMap((each) =>
      each.endpoints.map(
        ({ workload, address, port }) =>
          [`${portText(each)} ${address} ${port}`, workload] as const,
      ),
    );
  const kept = new Map(socketsOf(after));
  const left = socketsOf(before).flatMap(([socket, workload]) =>
    kept.has(socket) ? [] : workload,
  );
  const message = `open connections to ${listed([...new Set(left)])} are reset`;
  return left.length === 0 ? [] : [{ kind: "connections-reset", message }];
}

/** Warns of a route that a pod takes only if it dials the virtual address, which pods rarely do. */
export function podWarnings(
  caller: WorkloadSpec,
  { route, cluster }: ResolvedRoute,
): RouteWarning[] {
  if (route === undefined || cluster !== undefined || !isHostedPod(caller)) return [];
  const message = `calls to the Service stay with kube-proxy, because ${routeName(route)} lacks clusterIP: true`;
  return [{ kind: "kube-proxy", message }];
}

function emptyWarnings(route: ResolvedRoute): RouteWarning[] {
  const { cluster, refusedPorts } = route;
  const empty = (effect: string): RouteWarning[] => [
    { kind: "empty", message: `the route has no endpoint, so ${effect}` },
  ];
  if (cluster !== undefined && cluster.refusedPorts.length > 0) {
    const reason = "kube-proxy would send them to endpoints with no share";
    return empty(`calls to ${listed(cluster.refusedPorts)} are refused; ${reason}`);
  }
  const effect = cluster ? "calls stay with kube-proxy" : "calls fail";
  return [
    ...(refusedPorts.length > 0 ? failoverWarnings(route) : empty(effect)),
    ...noShareWarnings(route),
  ];
}

/** Says which shares a followed route refuses, and why. */
function followedWarnings(route: ResolvedRoute): RouteWarning[] {
  const { cluster, splits, ports, isMixed, state } = route;
  if (cluster?.withheld) {
    const message = `calls stay with kube-proxy, because ${WITHHELD_REASONS[cluster.withheld]}`;
    return [{ kind: "kube-proxy", message }];
  }
  const messages = ports.flatMap((port) =>
    splits.flatMap((split, at) => {
      if (!port.refusedSplits?.includes(at)) return [];
      const family = isMixed ? ` over IPv${port.family}` : "";
      const lack = split.endpoints === 0 ? "no endpoint" : `no IPv${port.family} endpoint`;
      const reason = split.port?.invalid ?? `${backendText(split)} has ${lack}`;
      return `${percentText(port.shares[at] ?? 0)} of the calls to ${portText(port)}${family} are refused: ${reason}`;
    }),
  );
  return [
    ...[...new Set(messages)].map((message): RouteWarning => ({ kind: "refusing", message })),
    ...(state === "panicking" ? [PANIC] : []),
    ...clusterWarnings(route),
  ];
}

/** Says where a route has failed over, and which fallbacks could not take its calls. */
function failoverWarnings(route: ResolvedRoute): RouteWarning[] {
  const { service, splits, refusedPorts, fallbackPorts, cluster } = route;
  const warnings: RouteWarning[] = [];
  const warn = (kind: RouteWarning["kind"], message: string) => warnings.push({ kind, message });
  if (refusedPorts.length > 0) {
    const effect = cluster ? "stay with kube-proxy" : "are refused";
    warn("refusing", `${refusalReason(route)}, so calls ${effect}`);
  }
  if (fallbackPorts.length > 0) {
    const reason = "no split before it has a healthy endpoint";
    warn("on-fallback", `calls to ${listed(fallbackPorts)} go to a fallback, because ${reason}`);
  }
  for (const split of splits.filter(({ level }) => level !== undefined)) {
    const name = `the fallback to ${splitName(service, split)}`;
    const ports = listed(split.missingPorts);
    if (split.candidates === 0) warn("fallback-empty", `${name} has no endpoint`);
    else if (ports !== "")
      warn(
        "port-unserved",
        `${name} cannot take over ${ports}, which it does not serve; ${MAP_PORT}`,
      );
  }
  if (route.failsOver && cluster?.service && cluster.hasPods) {
    const when = "while the route has no endpoint or Ringwall is down";
    warn("kube-proxy", `${when}, kube-proxy sends calls to any ready pod of the Service`);
  }
  return warnings;
}

function refusalReason({ rivals, refusedPorts, excluded }: ResolvedRoute): string {
  const ports = listed(refusedPorts);
  if (rivals.length > 0)
    return `the route expects one endpoint for ${ports}, but has ${listed(rivals)}`;
  // A route that refuses has left out such an endpoint only because another has replaced it.
  const replaced = excluded.filter(({ reason }) => reason === "silent" || reason === "stopped");
  if (replaced.length === 0) return `every endpoint for ${ports} is failing or expired`;
  const names = listed([...new Set(replaced.map(({ workload }) => workload))]);
  return `no endpoint for ${ports} passes its check, and another has passed since ${names} last did`;
}

function unservedPorts({ service, splits, ports: all }: ResolvedRoute): RouteWarning[] {
  const ports = all.filter(({ isSecondary }) => !isSecondary);
  return splits.flatMap((split, at) => {
    const served = new Set(ports.filter(({ shares }) => shares[at] !== 0).map(portText));
    const missing = [...new Set(ports.map(portText))].filter(
      (port) => !served.has(port) && !split.candidatePorts.includes(port),
    );
    if (split.level !== undefined || split.endpoints === 0 || missing.length === 0) return [];
    const message = `the split ${splitName(service, split)} gets no calls to ${listed(missing)}, which it does not serve; ${MAP_PORT}`;
    return { kind: "port-unserved", message };
  });
}

function familyWarnings(route: ResolvedRoute): RouteWarning[] {
  const { service, splits, families, isMixed, failsOver } = route;
  if (isMixed) {
    const message = failsOver
      ? "neither IPv4 nor IPv6 reaches every endpoint, so calls in one of them may be refused"
      : "neither IPv4 nor IPv6 reaches every split, so a caller's shares depend on which it uses";
    return [{ kind: "families-mixed", message }];
  }
  return ([4, 6] as const).flatMap((family) => {
    const serving = splits.filter(({ endpoints }) => endpoints > 0);
    const lacking = serving.filter((split) => !split.families.includes(family));
    if (families.includes(family) || lacking.length === serving.length) return [];
    const names = listed(lacking.map((split) => splitName(service, split))) || "one of its ports";
    const reason = failsOver
      ? "an endpoint to which it may fail over lacks it"
      : `${names} has no IPv${family} endpoint`;
    const message = `the route does not offer IPv${family}, because ${reason}`;
    return { kind: "family-withheld", message };
  });
}

/** Names a split by its tags, without the service that was called. */
export function splitName(service: string, { tags }: Pick<RoutedSplit, "tags">): string {
  const { [SERVICE_TAG]: own, ...others } = tags;
  return tagsText(own === service ? others : tags) || "any endpoint";
}
