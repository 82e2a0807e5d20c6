import { type Cluster, startCluster } from "../../../support/plane/cluster.ts";

/** Changing these objects would change the policies of the existing fixtures. */
const OBJECTS = [
  { kind: "Namespace", metadata: { name: "shop" } },
  { kind: "Node", metadata: { name: "node-1" }, spec: { podCIDRs: ["10.4.0.0/24"] } },
  {
    kind: "Pod",
    metadata: { namespace: "shop", name: "queue", uid: "uid-1", labels: { app: "queue" } },
    spec: { nodeName: "node-1" },
    status: { phase: "Running", podIP: "10.4.0.1" },
  },
  {
    kind: "NetworkPolicy",
    metadata: { namespace: "shop", name: "queue" },
    spec: {
      podSelector: { matchLabels: { app: "queue" } },
      ingress: [{ from: [{ ipBlock: { cidr: "192.0.2.0/24" } }], ports: [{ port: 5672 }] }],
    },
  },
];

/** The fixtures with routes add a Service and two versions of its pods. */
const ROUTE_OBJECTS = [
  {
    kind: "Service",
    metadata: { namespace: "shop", name: "search", uid: "uid-search" },
    spec: {
      clusterIP: "10.96.0.7",
      selector: { app: "search" },
      ports: [{ port: 80, targetPort: 8080 }],
    },
  },
  ...[1, 2].map((n) => ({
    kind: "Pod",
    metadata: {
      namespace: "shop",
      name: `search-${n}`,
      uid: `uid-search-${n}`,
      labels: { app: "search", version: `v${n}` },
    },
    spec: { nodeName: "node-1" },
    status: {
      phase: "Running",
      podIP: `10.4.0.${10 + n}`,
      conditions: [{ type: "Ready", status: "True" }],
    },
  })),
];

/** Starts a fake API server for the cluster that the fixtures with guests follow. */
export async function startFixtureCluster(hasRoutes = false): Promise<Cluster> {
  const cluster = await startCluster();
  cluster.server.forbidden.clear();
  for (const object of [...OBJECTS, ...(hasRoutes ? ROUTE_OBJECTS : [])])
    cluster.server.put(object);
  return cluster;
}
