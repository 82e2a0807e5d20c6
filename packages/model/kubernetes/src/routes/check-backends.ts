/** Checks an accepted route against the cluster's pods and policies. */

import { isIpv6 } from "@ringwall/addresses";
import type { ClusterServiceSpec } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import { groupKey } from "../policies/pod-groups.ts";
import type { Pod } from "../workloads/pod.ts";
import { targetOf } from "../workloads/pod-annotations.ts";
import { podLabels } from "../workloads/pod-labels.ts";
import type { Service } from "../workloads/service.ts";
import type { RouteObject } from "./read-route.ts";
import { type Failure, fail, type ServiceLookup } from "./resolve-refs.ts";
import { protocolOf } from "./route-kinds.ts";
import type { ServiceSource } from "./service-index.ts";
import type { RouteTarget } from "./translate-routes.ts";

/** A pod as policies see it. */
interface Party {
  readonly labels: Readonly<Record<string, string>>;
  readonly address: string;
}

/** What a check reads. */
export interface CheckedCluster {
  readonly source: ServiceSource;
  readonly services: ServiceLookup;
  /** One pod for each set of labels. Empty if the cluster has no policies. */
  readonly callers: readonly Pod[];
  allows(from: Party, to: Party, protocol: "TCP" | "UDP", port: number): boolean;
  /** Returns the title of a policy that denies a connection, such as `NetworkPolicy pay/db`. */
  deniedBy(from: Party, to: Party, protocol: "TCP" | "UDP", port: number): string | undefined;
}

/** A port of a Service that a route names: the dialled one, or a backend's. */
interface ServiceEnd {
  readonly service: Service;
  readonly port: number;
  readonly getsCalls: boolean;
  readonly pods: readonly { readonly pod: Pod; readonly port: number }[];
}

/** Stands for the pods of an end that have the same labels. */
interface Server extends Party {
  readonly end: ServiceEnd;
  readonly port: number;
}

const specsByName = memoize(
  (specs: readonly ClusterServiceSpec[]) => new Map(specs.map((spec) => [spec.name, spec])),
);

/**
 * Returns why some calls fail, if a backend with a weight has no endpoint or a policy denies it. It reads
 * the cluster in its first step, and then takes one step for each verdict.
 */
export function* checkBackends(
  route: RouteObject,
  target: RouteTarget,
  cluster: CheckedCluster,
): Generator<void, Failure | undefined> {
  const parent = cluster.services.service(target.service);
  if (parent === undefined) return undefined;
  const ends = endsOf(route, parent, target, cluster);
  const families = [...new Set(parent.clusterIps.map(isIpv6))];
  for (const end of ends.filter(({ getsCalls }) => getsCalls)) {
    const addresses = addressesOf(route, end, cluster);
    const lacking = families.filter((isV6) => !addresses.some((each) => isIpv6(each) === isV6));
    if (lacking.length === 0) continue;
    const { name } = end.service.routing;
    if (specsByName(cluster.source.services()).get(name)?.unknownSlices)
      return fail("NoEndpoints", `Ringwall cannot read the EndpointSlices of ${name}`);
    const family = lacking.length < families.length ? `IPv${lacking[0] ? 6 : 4} ` : "";
    return fail(
      "NoEndpoints",
      `the cluster has no ready ${family}endpoint for port ${end.port} of ${name}`,
    );
  }
  const isConsumer = parent.namespace !== route.namespace;
  const isOwn = ({ namespace }: Pod) => namespace === route.namespace;
  // The route's own namespace goes first, because only its pods are named.
  const callers = [
    ...cluster.callers.filter(isOwn),
    ...cluster.callers.filter((pod) => !isConsumer && !isOwn(pod)),
  ];
  return yield* findDenial(route, callers, ends, families[0] === true, cluster);
}

function endsOf(
  { kind }: RouteObject,
  parent: Service,
  { ports, backends }: RouteTarget,
  { services, source }: CheckedCluster,
): ServiceEnd[] {
  const selected = memoize((service: Service) =>
    source.selectedPods(service).filter(({ ready }) => ready || service.publishesNotReady),
  );
  const endOf = (service: Service, port: number, getsCalls: boolean): ServiceEnd => {
    const mapping = service.ports.find(
      (each) => each.port === port && each.protocol === protocolOf(kind),
    );
    const pods = selected(service).flatMap((pod) => {
      const number = mapping && targetOf(mapping, pod);
      return number === undefined ? [] : { pod, port: number };
    });
    return { service, port, getsCalls, pods };
  };
  return [
    ...ports.map((dialled) => endOf(parent, Number(dialled.split("/")[1]), false)),
    ...backends.flatMap(({ service: name, port = 0, weight, failure }) => {
      const service = failure === undefined ? services.service(name) : undefined;
      return service === undefined ? [] : endOf(service, port, weight > 0);
    }),
  ];
}

/** Returns the addresses of an end's pods, and the usable ones of its hand-written slices. */
function addressesOf({ kind }: RouteObject, end: ServiceEnd, { source }: CheckedCluster): string[] {
  const { slices = [] } = specsByName(source.services()).get(end.service.routing.name) ?? {};
  const written = slices
    .filter(({ ports }) => `${protocolOf(kind).toLowerCase()}/${end.port}` in ports)
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ state }) => state === undefined || state === "terminating");
  return [...end.pods.flatMap(({ pod }) => pod.ips), ...written.map(({ address }) => address)];
}

/**
 * Nothing says who calls a Service. So a pod counts as a caller if it may reach any of the route's pods.
 * If none may, the first pod stands for all.
 */
function* findDenial(
  route: RouteObject,
  pods: readonly Pod[],
  ends: readonly ServiceEnd[],
  isV6: boolean,
  cluster: CheckedCluster,
): Generator<void, Failure | undefined> {
  const partyOf = (pod: Pod): Party | undefined => {
    const address = pod.ips.find((each) => isIpv6(each) === isV6);
    return address === undefined ? undefined : { labels: podLabels(pod).labels, address };
  };
  const servers = ends.flatMap((end) => {
    const distinct = new Map(end.pods.map((each) => [groupKey(each.pod), each]));
    return [...distinct.values()].flatMap(({ pod, port }): Server[] => {
      const party = partyOf(pod);
      return party === undefined ? [] : [{ ...party, end, port }];
    });
  });
  const serving = new Set(ends.flatMap((end) => end.pods.map(({ pod }) => groupKey(pod))));
  const protocol = protocolOf(route.kind);
  let hasCaller = false;
  let first: (() => Failure) | undefined;
  for (const pod of pods) {
    const caller = pod.hostNetwork || serving.has(groupKey(pod)) ? undefined : partyOf(pod);
    if (caller === undefined) continue;
    let reachesAny = false;
    let denied: Server | undefined;
    for (const server of servers) {
      if (cluster.allows(caller, server, protocol, server.port)) reachesAny = true;
      else if (server.end.getsCalls) denied ??= server;
      yield;
    }
    hasCaller ||= reachesAny;
    if (denied === undefined) continue;
    const server = denied;
    const describe = () =>
      denialOf(route, pod, server, cluster.deniedBy(caller, server, protocol, server.port));
    if (reachesAny) return describe();
    first ??= describe;
  }
  return hasCaller ? undefined : first?.();
}

/** Names no pod or policy of another namespace, because readers of the route may have no access there. */
function denialOf(
  { namespace }: RouteObject,
  caller: Pod,
  { end, port }: Server,
  policy = "a policy",
): Failure {
  const isForeign = policy.includes("/") && !policy.includes(` ${namespace}/`);
  const by = isForeign ? "a NetworkPolicy in another namespace" : policy;
  const from =
    caller.namespace === namespace ? `the pod ${caller.name}` : "a pod in another namespace";
  return fail(
    "DeniedByPolicy",
    `${by} denies the calls from ${from} to port ${port} of the pods of ${end.service.routing.name}`,
  );
}
