import { create } from "@bufbuild/protobuf";
import { connectionVerdict, FleetModel } from "@ringwall/analysis";
import { kubernetesRulesets } from "@ringwall/kubernetes/policies";
import { effectiveWorkloads } from "@ringwall/policy";
import { nodeNetworkAttributes, Protocol, WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import {
  infrastructureLines,
  lostTunnelLines,
} from "../commands/change/quarantine/infrastructure.ts";
import { natsAccessCheck } from "./nats-access-check.ts";
import { nodeChecks } from "./node-checks.ts";

const NODES = { "kubernetes.io/role/node": ["true"] };
const node = (n, { kind = "vxlan/8472", masqueradesServices = false, bridges = [] } = {}) =>
  create(WorkloadRecordSchema, {
    id: `node${n}`,
    keys: ["key"],
    leased: true,
    addresses: [`10.0.0.${n}`, `10.244.${n}.0`],
    labels: { "kubernetes.io/role/node": "true" },
    attributes: nodeNetworkAttributes({
      tunnels: [{ kind, source: `10.244.${n}.0`, prefix: "10.244.0.0/16" }],
      bridges,
      masqueradesServices,
    }),
  });
const pod = (name, n, last, more = {}) =>
  create(WorkloadRecordSchema, {
    id: `rw_${name}`,
    host: `node${n}`,
    node: `node${n}`,
    addresses: [`10.244.${n}.${last}`],
    labels: {
      "kubernetes.io/namespace": "rw",
      "app.kubernetes.io/name": name,
      "kubernetes.io/service-account": name,
    },
    ...more,
  });
const NATS = pod("nats", 1, 2, {
  clusterPorts: [
    {
      service: "rw/nats",
      addresses: ["10.96.0.7"],
      protocol: Protocol.TCP,
      port: 4222,
      targetPort: 4222,
    },
  ],
});
const configured = (rulesets) => ({
  rulesets,
  inventory: [NODES, { "kubernetes.io/namespace": ["rw"] }].map((selector, at) => ({
    name: `i${at}`,
    selector,
    mode: "enforced",
  })),
  services: [],
  addressGroups: [],
  routes: [],
});
const admitting = (...from) =>
  configured(
    kubernetesRulesets({
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { namespace: "rw", name: "p" },
      spec: { podSelector: {}, ingress: [{ from }] },
    }).rulesets,
  );
const verdict = (configuration, records, from, to) =>
  connectionVerdict(configuration, new FleetModel(records), {
    from,
    to,
    protocol: Protocol.TCP,
    port: 4222,
  });
const found = (...args) =>
  Object.fromEntries(
    nodeChecks(...args, "rw").map((check) => [check.subject, `${check.verdict}: ${check.found}`]),
  );

it("a node calls another node's pod from its tunnel address", () => {
  const records = [node(1), node(2), NATS];
  const byUplink = admitting({ ipBlock: { cidr: "10.0.0.0/24" } });
  for (const to of ["rw_nats", "10.96.0.7"])
    expect(verdict(byUplink, records, "node2", to).allowed).toBe(false);
  expect(natsAccessCheck(byUplink, records, "rw").found).toBe(
    "denied for node2 (from 10.244.2.0) by k8s.rw.p",
  );
  const byTunnel = admitting({ ipBlock: { cidr: "10.244.2.0/32" } });
  expect(verdict(byTunnel, records, "node2", "rw_nats")).toMatchObject({
    allowed: true,
    uncovered: [],
  });
});

it("--masquerade-all reverses only calls to a Service on another node", () => {
  const records = [node(1), node(2, { masqueradesServices: true }), NATS, pod("registrar", 2, 2)];
  const configuration = admitting({ podSelector: {} });
  expect(verdict(configuration, records, "rw_registrar", "rw_nats").allowed).toBe(true);
  const gaps = expect.arrayContaining([expect.objectContaining({ kind: "masquerade" })]);
  expect(verdict(configuration, records, "rw_registrar", "10.96.0.7")).toMatchObject({
    allowed: false,
    gaps,
  });
  const byNode = admitting({ ipBlock: { cidr: "10.244.2.0/32" } });
  expect(verdict(byNode, records, "rw_registrar", "10.96.0.7")).toMatchObject({
    allowed: true,
    by: "masquerade",
    gaps,
  });
  expect(found(configuration, records, undefined)["kube-proxy"]).toBe(
    "fail: --masquerade-all is set on node2",
  );
});

it("a Service's name leads to its endpoints, which a rule by name does not allow", () => {
  const outbound = [{ peers: [{ domain: "*.cluster.local" }], entries: [{ protocol: "any" }] }];
  const configuration = configured([
    { name: "out", scope: { "app.kubernetes.io/name": ["registrar"] }, outbound },
  ]);
  const ask = (name) =>
    verdict(configuration, [node(1), node(2), NATS, pod("registrar", 2, 2)], "rw_registrar", name);
  expect(ask("nats.rw.svc.cluster.local")).toMatchObject({
    service: "rw/nats",
    deniedBy: { end: "source" },
  });
  expect(ask("other.rw.svc.cluster.local")).toMatchObject({
    allowed: true,
    notes: [expect.stringContaining("does not translate")],
  });
  const cpu = (cpuRequest) => found(configuration, [], { nodes: [], cpuRequest })["domain names"];
  expect([cpu("20m"), cpu("250m"), cpu("1")]).toEqual([
    expect.stringContaining("only 20m"),
    undefined,
    undefined,
  ]);
});

it("doctor names the nodes without an agent, with or without a kubeconfig", () => {
  const records = [node(1), pod("a", 3, 2, { host: "" }), pod("b", 4, 2, { host: "" })];
  const nodes = [1, 2, 3, 4].map((n) => ({ name: `node${n}`, getsAgent: n !== 4 }));
  expect(found(configured([]), records, { nodes })).toMatchObject({
    nodes: "fail: no agent has joined from node2, node3, with 1 unprotected pod: rw_a",
    "nodes left out": "warn: node4, with 1 unprotected pod: rw_b",
  });
  expect(found(configured([]), records, undefined).nodes).toContain(
    "node3, node4, with 2 unprotected pods",
  );
});

it.each([
  [{ workloads: NODES }, "warn: cannot join: their tunnels are dropped by node1, node2"],
  [{ cidr: "10.0.0.0/24" }, undefined],
])("doctor knows whether a tunnel for %j admits new nodes", (peer, expected) => {
  const rules = [{ peers: [peer], entries: [{ protocol: "udp", ports: ["8472"] }] }];
  const configuration = configured([{ name: "tunnels", scope: NODES, rules }]);
  expect(found(configuration, [node(1), node(2)], undefined)["new nodes"]).toBe(expected);
});

it.each([
  ["vxlan/8472", 0],
  ["ipip", 0],
  ["vxlan/9999", 1],
  ["wireguard", 1],
])("a quarantine of a node behind %s gives %i warnings, and none about DNS", (kind, count) => {
  const all = [node(1), node(2, { kind }), NATS, pod("registrar", 1, 3)];
  const rules = [
    { peers: [{ cidr: "10.244.0.0/16" }], entries: [{ protocol: "udp", ports: ["53"] }] },
  ];
  const configuration = configured([{ name: "node-local-dns", scope: NODES, rules }]);
  const { records, workloads: specs } = new FleetModel(all);
  const workloads = effectiveWorkloads(configuration, specs);
  const hosts = workloads.filter(({ workload }) => workload.id === "node2");
  const fleet = { configuration, records, workloads };
  expect(lostTunnelLines(fleet, hosts)).toHaveLength(count);
  expect(infrastructureLines(fleet, hosts, [{ name: "DNS", port: 53, servers: [] }])).toEqual([]);
});

it("doctor names the pods on a bridge or an overlay whose nodes do not check their sources", () => {
  const [bridged, overlay, encrypted] = [
    node(1, { kind: "wireguard", bridges: ["fd00::/64", "10.244.1.0/24"] }),
    node(2),
    node(3, { kind: "wireguard", bridges: ["172.17.0.0/16", "not a prefix"] }),
  ];
  const pods = [pod("bridged", 1, 2), pod("tunnelled", 2, 2), pod("routed", 3, 2)];
  const check = (...nodes) =>
    found(configured([]), [...nodes, ...pods, { ...node(9), enforced: true }], undefined)[
      "bridged pods"
    ];
  const checking = (record) => ({
    ...record,
    attributes: { ...record.attributes, checks_sources: "true" },
  });
  expect(check(bridged, overlay, encrypted)).toBe(
    "warn: 2 pods can forge another's address: rw_bridged, rw_tunnelled",
  );
  expect(check(checking(bridged), overlay)).toMatch(/^warn: 1 pod .*: rw_tunnelled$/);
  expect(check(checking(bridged), checking(overlay), encrypted)).toMatch(/^ok/);
  expect(check(encrypted)).toBeUndefined();
});

it("doctor advises on forged addresses only once a rule is enforced, and only what applies", () => {
  const advice = (...pods) =>
    nodeChecks(configured([]), [node(1), node(2), ...pods], undefined, "rw")
      .filter(({ subject }) => subject === "bridged pods")
      .map(({ verdict, todo }) => `${verdict} ${todo.split(";")[0]}`);
  const [first, second] = [pod("a", 1, 2), pod("b", 2, 2)];
  expect(advice(first, second)).toEqual(["ok "]);
  expect(advice({ ...first, enforced: true }, second)).toEqual([
    "warn upgrade their nodes' agents",
    "warn enforce a pod on each of their nodes",
  ]);
});
