/** Random pods, Kubernetes Services, and routes that take over their ClusterIPs. */
import {
  type ClusterServiceSpec,
  type EndpointSliceSpec,
  NAMESPACE_LABEL,
  type RouteSpec,
  type RowSpec,
  type WorkloadSpec,
  ZONE_LABEL,
} from "@ringwall/policy";
import type { SeededRandom } from "./seeded-random.ts";
import { LABELS, OUTBOUNDS, randomRoute } from "./small-estate.ts";

const NAMESPACES = ["shop", "ops"] as const;
/** Two nodes are workloads, and so may have a zone or an old agent. */
const NODES = ["node", "w0", "w0", "w1", "w1"] as const;

/** Makes most workloads pods, of which a few are on their node's network. */
export function asPod(given: WorkloadSpec, chance: SeededRandom): WorkloadSpec {
  const { host: _, hasOldAgent: __, node: ___, ...rest } = given;
  const spec: WorkloadSpec = {
    ...rest,
    labels: {
      ...rest.labels,
      ...(chance.happens(0.8) && { [ZONE_LABEL]: chance.pick(["a", "b"]) }),
    },
    ...(chance.happens(0.3) && { hasOldAgent: true }),
  };
  if (chance.happens(0.3)) return spec;
  const labels = { ...spec.labels, [NAMESPACE_LABEL]: chance.pick(NAMESPACES) };
  const node = chance.pick(NODES);
  const pod = { ...spec, labels, ...(chance.happens(0.9) ? { host: node } : { node }) };
  const rows = spec.rows.map((row) => (chance.happens(0.3) ? withBackendPort(row, chance) : row));
  if (chance.happens(0.4)) return { ...pod, rows };
  // Most pods are alike, because only then is one nearer than another.
  const { silence: _silence, passing: _passing, ...heard } = pod;
  const isTerminating = chance.happens(0.3);
  const row: RowSpec = {
    ...{ service: chance.pick(OUTBOUNDS), metadata: {}, weight: chance.pick([1_024, 1_024, 1]) },
    ...{ port: 80, ports: [80], portClasses: { 80: 1 } },
    ...(isTerminating && { isTerminating }),
  };
  return { ...heard, rows: [row], presence: isTerminating ? "draining" : "live" };
}

/** Lets every possible node hold the routes for all pods, unless its agent is old. */
export function withNodeAgent({ holdsRoutes: _, ...spec }: WorkloadSpec): WorkloadSpec {
  return spec.host === undefined && !spec.hasOldAgent ? { ...spec, holdsRoutes: true } : spec;
}

function randomSlice(name: string, chance: SeededRandom): EndpointSliceSpec {
  const endpoints = chance
    .some(["10.0.0.1", "10.0.0.2", "10.7.0.1", "fd00::1"], 3)
    .map((address) => ({
      address,
      ...(chance.happens(0.4) && { state: chance.pick(["terminating", "draining"] as const) }),
    }));
  return {
    name,
    labels: chance.happens(0.5) ? { track: "canary", service: chance.pick(OUTBOUNDS) } : {},
    ports: chance.happens(0.7) ? { "tcp/80": 5_432 } : { "tcp/80": 80, "udp/53": 53 },
    endpoints,
  };
}

function withBackendPort(row: RowSpec, chance: SeededRandom): RowSpec {
  const [protocol, port] = [chance.pick([1, 2] as const), chance.pick([0, 9_090] as const)];
  return { ...row, backendPorts: [{ protocol, servicePort: 80, port }] };
}

/** Returns a producer or a consumer route. */
function randomFollowedRoute(name: string, chance: SeededRandom): RouteSpec {
  const split = Array.from({ length: chance.between(1, 4) }, () => ({
    weight: chance.pick([0, 1, 1, 99] as const),
    tags: { service: chance.pick(OUTBOUNDS) },
    port: {
      dialled: chance.pick(["tcp/80", "tcp/80", "udp/53"] as const),
      backend: chance.pick([80, 8_080] as const),
      object: `TCPRoute shop/${name}`,
      ...(chance.happens(0.15) && { invalid: "no ReferenceGrant allows it" }),
    },
  }));
  return {
    namespace: "shop",
    name,
    followed: true,
    clusterIP: true,
    sources: [{ [NAMESPACE_LABEL]: chance.pick(["*", "*", ...NAMESPACES]) }],
    destinations: [{ service: chance.pick(OUTBOUNDS) }],
    split,
  };
}

/** Returns a route that may have a source without a service, and `clusterIP`, or a followed route. */
export function randomClusterRoute(name: string, chance: SeededRandom): RouteSpec {
  if (chance.happens(0.45)) return randomFollowedRoute(name, chance);
  const { singleEndpoint: _, ...route } = randomRoute(name, chance);
  const byLabel = chance.happens(0.7) ? [{ app: chance.pick([...LABELS.app, "*"]) }] : [];
  return {
    ...route,
    sources: [...route.sources, ...byLabel],
    ...(chance.happens(0.7) && {
      clusterIP: true,
      destinations: [{ service: chance.pick(OUTBOUNDS) }],
    }),
  };
}

export function randomClusterServices(chance: SeededRandom): ClusterServiceSpec[] {
  return OUTBOUNDS.filter(() => chance.happens(0.8)).map((name, at) => ({
    name,
    addresses: [`10.96.0.${at}`, `fd96::${at + 1}`].filter(() => chance.happens(0.7)),
    ports: ["sctp/9", "tcp/80", "udp/53"].filter(() => chance.happens(0.7)),
    ...(chance.happens(0.1) && { essential: "dns" as const }),
    ...(chance.happens(0.5) && { prefers: chance.pick(["node", "zone"] as const) }),
    ...(chance.happens(0.15)
      ? { unknownSlices: "unread" as const }
      : chance.happens(0.3) && {
          slices: chance.some(["a", "b"], 2).map((slice) => randomSlice(slice, chance)),
        }),
  }));
}
