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

/** The fixtures with followed routes add a TCPRoute, a hand-written EndpointSlice and a terminating pod. */
const FOLLOWED_OBJECTS = [
  {
    kind: "Service",
    metadata: { namespace: "shop", name: "archive", uid: "uid-archive" },
    spec: { clusterIP: "10.96.0.8", ports: [{ port: 80 }] },
  },
  {
    kind: "EndpointSlice",
    metadata: {
      namespace: "shop",
      name: "archive-1",
      uid: "uid-archive-1",
      labels: { "kubernetes.io/service-name": "archive" },
    },
    addressType: "IPv4",
    ports: [{ name: "", port: 9200 }],
    endpoints: [{ addresses: ["198.51.100.7"] }],
  },
  {
    kind: "Pod",
    metadata: {
      namespace: "shop",
      name: "search-3",
      uid: "uid-search-3",
      labels: { app: "search", version: "v2" },
      deletionTimestamp: "2026-01-01T00:00:00Z",
    },
    spec: { nodeName: "node-1" },
    status: {
      phase: "Running",
      podIP: "10.4.0.13",
      conditions: [{ type: "Ready", status: "True" }],
    },
  },
  {
    apiVersion: "gateway.networking.k8s.io/v1",
    kind: "TCPRoute",
    metadata: { namespace: "shop", name: "archive", uid: "uid-archive-route" },
    spec: {
      parentRefs: [{ group: "", kind: "Service", name: "archive" }],
      rules: [
        {
          backendRefs: [
            { name: "archive", port: 80, weight: 90 },
            { name: "search", port: 80, weight: 9 },
            { name: "missing", port: 80, weight: 1 },
          ],
        },
      ],
    },
  },
];

/** The number of pods in the namespace `bulk`, which is enough for a wide set. */
export const BULK_PODS = 200;

/** The fixtures with wide sets add those pods, and a policy with a rule by domain name. */
const WIDE_OBJECTS = [
  { kind: "Namespace", metadata: { name: "bulk" } },
  ...Array.from({ length: BULK_PODS }, (_, at) => ({
    kind: "Pod",
    metadata: { namespace: "bulk", name: `pod-${at + 1}`, uid: `uid-bulk-${at + 1}` },
    spec: { nodeName: "node-1" },
    status: { phase: "Running", podIP: `10.4.1.${at + 1}` },
  })),
  {
    apiVersion: "policy.networking.k8s.io/v1alpha1",
    kind: "AdminNetworkPolicy",
    metadata: { name: "mirrors" },
    spec: {
      priority: 1,
      subject: { namespaces: {} },
      egress: [
        { action: "Deny", to: [{ networks: ["203.0.113.0/25"] }] },
        { action: "Allow", to: [{ domainNames: ["*.example.org"] }] },
        { action: "Deny", to: [{ networks: ["203.0.113.128/25"] }] },
      ],
    },
  },
];

/** What a fixture's cluster has, beyond a pod and its network policy. */
export interface ClusterContents {
  readonly hasRoutes: boolean;
  readonly followsRoutes: boolean;
  readonly hasWideSets: boolean;
}

/** Starts a fake API server for the cluster that the fixtures with guests follow. */
export async function startFixtureCluster(contents: ClusterContents): Promise<Cluster> {
  const cluster = await startCluster();
  const { server } = cluster;
  server.forbidden.clear();
  for (const object of OBJECTS) server.put(object);
  if (contents.hasRoutes) for (const object of ROUTE_OBJECTS) server.put(object);
  if (contents.hasWideSets) {
    server.absent.delete("AdminNetworkPolicy");
    for (const object of WIDE_OBJECTS) server.put(object);
  }
  if (!contents.followsRoutes) return cluster;
  server.gatewayVersions.set("TCPRoute", ["v1"]);
  for (const object of FOLLOWED_OBJECTS) server.put(object);
  return { ...cluster, environment: { ...cluster.environment, RINGWALL_GATEWAY_ROUTES: "on" } };
}
