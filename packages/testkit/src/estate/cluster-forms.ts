/** Random pods, Kubernetes Services, and routes that take over their ClusterIPs. */
import {
  type ClusterServiceSpec,
  NAMESPACE_LABEL,
  type RouteSpec,
  type RowSpec,
  type WorkloadSpec,
} from "@ringwall/policy";
import type { SeededRandom } from "./seeded-random.ts";
import { LABELS, OUTBOUNDS, randomRoute } from "./small-estate.ts";

const NAMESPACES = ["shop", "ops"] as const;
/** One node is a workload, and so may have an old agent. */
const NODES = ["node", "w0"] as const;

/** Makes most workloads pods, of which a few are on their node's network. */
export function asPod(given: WorkloadSpec, chance: SeededRandom): WorkloadSpec {
  const { host: _, hasOldAgent: __, ...rest } = given;
  const spec: WorkloadSpec = { ...rest, ...(chance.happens(0.4) && { hasOldAgent: true }) };
  if (chance.happens(0.3)) return spec;
  const labels = { ...spec.labels, [NAMESPACE_LABEL]: chance.pick(NAMESPACES) };
  const rows = spec.rows.map((row) => (chance.happens(0.3) ? withBackendPort(row, chance) : row));
  return { ...spec, labels, rows, ...(chance.happens(0.9) && { host: chance.pick(NODES) }) };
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
  const route = randomRoute(name, chance);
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
  }));
}
