import { type Budgets, DEFAULT_BUDGETS, KubernetesModel } from "@ringwall/kubernetes";
import { type ClusterTranslation, PolicyModel } from "@ringwall/kubernetes/policies";
import { admit } from "@ringwall/policy";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  address4,
  SHAPES,
  tenantObjects,
  tenantPolicies,
  times,
} from "../../support/kubernetes/heavy-tenants.ts";
import { connectionsOf, translateCluster } from "../../support/kubernetes/translated-cluster.ts";

const SMALL: Budgets = { namespaceMib: 6, nodeMib: 8 };

const pod = (namespace: string, name: string, nodeName: string, labels = {}) => ({
  kind: "Pod",
  metadata: { namespace, name, labels },
  spec: { nodeName },
});
const admin = (name: string, spec: object) => ({
  kind: "AdminNetworkPolicy",
  metadata: { name },
  spec: { priority: 1, subject: { namespaces: {} }, ...spec },
});
const denials = (count: number) =>
  times(count, (at) => ({
    action: "Deny",
    from: [{ namespaces: {} }],
    ports: [{ portNumber: { protocol: "TCP", port: 1 + at } }],
  }));
const SHOP = tenantObjects("shop", SHAPES.rules(2, 0), "node");

/** Follows a cluster as the registrar does. */
function follow(budgets: Budgets, objects: readonly object[]) {
  const policies = new PolicyModel(budgets);
  const pods = new KubernetesModel({ onPod: (was, is) => policies.podChanged(was, is) });
  const modelOf = (object: object) => ("kind" in object && object.kind === "Pod" ? pods : policies);
  const change = (method: "put" | "delete", some: readonly object[]): ClusterTranslation => {
    for (const object of some) modelOf(object)[method](object);
    return policies.current(() => pods.pods());
  };
  const preview = (object: object): ClusterTranslation => {
    const draft = policies.copy();
    draft.put(object);
    return draft.current(() => pods.pods());
  };
  return { policies, change, preview, first: change("put", objects) };
}

function named({ problems }: ClusterTranslation): string[] {
  return problems.map(({ object }) => object.replace("NetworkPolicy ", ""));
}

describe("a namespace's budget", () => {
  it.each([
    ["prefixes4", 2000],
    ["prefixes6", 2000],
    ["addresses4", 5000],
    ["exceptions", 30],
    ["rules", 150],
    ["rulesWithOwnPeers", 20],
    ["rulesWithTwoPorts", 40],
    ["ports", 1500],
    ["portRanges", 800],
    ["selectorsOf1000Pods", 6],
  ] as const)(
    "closes a policy with too many %s until it shrinks",
    { tags: "core" },
    (shape, count) => {
      const tenant = tenantObjects("tenant", SHAPES[shape](count, 0), "node");
      const { first, change } = follow(SMALL, [...SHOP, ...tenant]);
      expect(named(first)).toEqual(["tenant/list0"]);
      expect(first.problems[0]?.message).toMatch(/need \d+ MiB on \w+, but the budget is 6 MiB/);
      expect(first.rulesets.map(({ rules }) => rules?.length)).toEqual([2, 0]);
      expect(named(change("put", tenantPolicies("tenant", SHAPES[shape](count / 2, 0))))).toEqual(
        [],
      );
    },
  );

  it("counts rules once for each distinct body on a node, and not for replicas", {
    tags: "core",
  }, () => {
    const { policies, change } = follow(
      DEFAULT_BUDGETS,
      tenantPolicies("tenant", SHAPES.bodiesOf200Rules(80, 0)),
    );
    const replicas = times(80, (at) => pod("tenant", `r${at}`, "node", { app: "a0", n: `${at}` }));
    const spread = times(80, (at) => pod("tenant", `s${at}`, `node${at % 8}`, { app: `a${at}` }));
    const together = times(80, (at) => pod("tenant", `t${at}`, "node", { app: `a${at}` }));
    const before = policies.latest;
    expect(change("put", [...replicas, ...spread])).toBe(before);
    expect(named(change("put", together))).toEqual(["tenant/list0"]);
    expect(named(change("delete", together))).toEqual([]);
  });

  it("limits the prefixes of policies that select no pod, which still load the renderer", {
    tags: "core",
  }, () => {
    const tenant = tenantPolicies("tenant", SHAPES.exceptions(110, 0));
    const { first } = follow(SMALL, [...SHOP, ...tenant]);
    expect(named(first)).toEqual(["tenant/list0"]);
    expect(first.rulesets.map(({ rules }) => rules?.length)).toEqual([2, 0, 1]);
  });

  it("admits five lists of 10,000 prefixes by default, and closes the sixth", {
    tags: "core",
    timeout: 60_000,
  }, () => {
    const tenant = tenantObjects("tenant", SHAPES.prefixes4(60_000, 0), "node");
    expect(named(follow(DEFAULT_BUDGETS, tenant).first)).toEqual(["tenant/list5"]);
  });
});

describe("a node's budget", () => {
  it("closes the largest of the namespaces while they meet on one node", { tags: "core" }, () => {
    const { first, change } = follow(SMALL, [
      ...SHOP,
      ...tenantObjects("large", SHAPES.prefixes4(1200, 0), "other"),
      ...tenantObjects("medium", SHAPES.prefixes4(1000, 2), "node"),
    ]);
    expect(named(first)).toEqual([]);
    const met = change("put", [pod("large", "visitor", "node")]);
    expect(named(met)).toEqual(["large/list0"]);
    expect(met.problems[0]?.message).toMatch(/on node, but the budget is 8 MiB.*--node-budget-mib/);
    expect(change("delete", [pod("large", "visitor", "node")]).rulesets).toEqual(first.rulesets);
  });

  it("admits 110 namespaces with ten rules each, which all allow the same 5,000 pods", {
    tags: "core",
  }, () => {
    const ingress = times(10, (at) => ({
      ports: [{ port: 80 + at }],
      from: [
        at === 0 ? { namespaceSelector: {} } : { podSelector: { matchLabels: { n: `${at}` } } },
      ],
    }));
    const tenant = { specs: [{ podSelector: {}, ingress }], pods: [{}] };
    const objects = [
      ...times(110, (at) => tenantObjects(`team${at}`, tenant, "node")).flat(),
      ...times(5000, (at) => pod("crowd", `p${at}`, `node${at % 50}`)),
    ];
    expect(named(follow(DEFAULT_BUDGETS, objects).first)).toEqual([]);
  });
});

describe("cluster-wide policies", () => {
  it("stay in force, with small namespaces, if they alone exceed the node's budget", {
    tags: "core",
  }, () => {
    const to = [{ networks: times(3000, (at) => `${address4(at)}/31`) }];
    const { first } = follow(SMALL, [...SHOP, admin("list", { egress: [{ action: "Deny", to }] })]);
    expect(first.problems).toMatchObject([{ object: "AdminNetworkPolicy list" }]);
    expect(first.rulesets).toMatchObject([{ outbound: [{ action: "deny" }] }, { rules: [{}, {}] }]);
  });

  it("are charged to the namespace whose policies repeat them in many bodies", {
    tags: "core",
  }, () => {
    const tenant = tenantObjects("tenant", SHAPES.bodies(10, 0), "node");
    const { first, change } = follow(SMALL, [...SHOP, ...tenant]);
    expect(named(first)).toEqual([]);
    const after = change("put", [admin("deny", { ingress: denials(15) })]);
    expect(new Set(named(after).map((name) => name.split("/")[0]))).toEqual(new Set(["tenant"]));
    expect(after.rulesets[0]?.rules).toHaveLength(15);
  });

  it("deny everything for only the namespace whose port names multiply them", {
    tags: "core",
  }, () => {
    const ingress = [...denials(15), { ...denials(1)[0], ports: [{ namedPort: "sql" }] }];
    const pods = times(12, (at) => ({
      ns: at < 2 ? "shop" : "tenant",
      name: `p${at}`,
      labels: {},
      nodeName: "node",
      ips: [`10.0.0.${at + 1}`],
      ports: [{ name: "sql", protocol: "TCP", port: 5000 + at }],
    }));
    const cluster = { namespaces: {}, pods, policies: [admin("deny", { ingress })] };
    const [exact, limited] = [
      translateCluster(cluster),
      translateCluster(cluster, "follow", SMALL),
    ];
    const probes = [1, 80, 5000].map((port) => ({ port, protocol: "TCP" }));
    for (const connection of connectionsOf(pods, ["192.0.2.1"], probes)) {
      const isTenant = [connection.from, connection.to].some((end) => end.pod?.ns === "tenant");
      if (isTenant) expect(limited(connection)).toBeDefined();
      else expect(limited(connection)).toBe(exact(connection));
    }
  });
});

it("counts the prefixes that exceptions leave towards the size of a cluster's policies", {
  tags: "core",
}, () => {
  const { first } = follow(DEFAULT_BUDGETS, [
    ...SHOP,
    ...tenantPolicies("tenant", SHAPES.exceptions(9000, 0)),
  ]);
  expect(first.rulesets.map(({ name }) => name)).toEqual(["k8s.shop.list0", "k8s-isolated.tenant"]);
  expect(first.references.get("Namespace tenant")).toMatchObject({ namespace: "tenant" });
});

it("gives the result of a fresh start after any changes and previews", async () => {
  const namespace = fc.constantFrom("a", "b", "c");
  const labels = fc.record({ app: fc.constantFrom("x", "y", "z") });
  const pods = fc
    .tuple(namespace, fc.nat(5), fc.constantFrom("n1", "n2", ""), labels, fc.nat(300), fc.nat(2))
    .map(([ns, number, node, own, ips, port]) => ({
      ...pod(ns, `p${number}`, node, own),
      spec: {
        nodeName: node,
        containers: [{ ports: port === 0 ? [] : [{ name: "sql", containerPort: port }] }],
      },
      status: { podIPs: times(ips, (at) => ({ ip: address4(at) })) },
    }));
  const policies = fc
    .tuple(namespace, fc.nat(2), labels, labels, fc.nat(12))
    .map(([ns, number, own, peer, count]) => {
      const from = [
        {
          ...(count % 2 === 0 && {
            namespaceSelector: { matchLabels: count % 4 === 0 ? {} : own },
          }),
          podSelector: { matchLabels: peer },
        },
      ];
      const ingress = times(count, (at) => ({
        from,
        ports: [{ port: at === 5 ? "sql" : 1 + at }],
      }));
      const egress = ingress.slice(5, 6).map(({ ports }) => ({ to: from, ports }));
      const spec = { podSelector: number === 0 ? {} : { matchLabels: own }, ingress, egress };
      return { kind: "NetworkPolicy", metadata: { namespace: ns, name: `l${number}` }, spec };
    });
  const clusterWide = fc.tuple(labels, fc.nat(15)).map(([matchLabels, count]) => {
    const subject = { pods: { namespaceSelector: {}, podSelector: { matchLabels } } };
    return admin(matchLabels.app, { subject, ingress: denials(count) });
  });
  const namespaces = fc.record({
    kind: fc.constant("Namespace"),
    metadata: fc.record({ name: namespace, labels }),
  });
  const anyObject = fc.oneof(pods, pods, pods, policies, policies, clusterWide, namespaces);
  const changes = fc.array(
    fc.tuple(anyObject, fc.constantFrom("put", "put", "toggle", "preview")),
    {
      minLength: 30,
      maxLength: 40,
    },
  );
  const budgets = { namespaceMib: 1, nodeMib: 3 };
  let closed = 0;
  const property = fc.property(changes, (objects) => {
    const { change, preview } = follow(budgets, []);
    const present = new Map<string, object>();
    const afresh = (all: typeof present) => follow(budgets, [...all.values()].reverse()).first;
    const deleted: string[] = [];
    for (const [drawn, action] of objects) {
      const key = JSON.stringify(drawn.metadata, ["namespace", "name"]);
      // A deleted pod can only come back with a new uid.
      const uid = `${key} ${deleted.lastIndexOf(key)}`;
      const object = { ...drawn, metadata: { ...drawn.metadata, uid } };
      if (action === "preview" && object.kind !== "Pod") {
        expect(preview(object)).toEqual(afresh(new Map(present).set(key, object)));
        continue;
      }
      const isDeleted = action === "toggle" && present.delete(key);
      if (isDeleted) deleted.push(key);
      else present.set(key, object);
      const result = change(isDeleted ? "delete" : "put", [object]);
      expect(result).toEqual(afresh(present));
      closed += result.problems.length;
    }
    const { rulesets } = change("put", []);
    expect(admit({ rulesets, services: [], addressGroups: [], routes: [], inventory: [] })).toEqual(
      [],
    );
  });
  await fc.assert(property, { numRuns: 20 });
  expect(closed).toBeGreaterThan(0);
}, 60_000);
