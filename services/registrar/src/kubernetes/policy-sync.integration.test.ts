import { fromBinary } from "@bufbuild/protobuf";
import { KubeConfig } from "@kubernetes/client-node";
import { api, recordStore } from "@ringwall/bus";
import { DEFAULT_BUDGETS } from "@ringwall/kubernetes";
import { readClusterServices } from "@ringwall/policy";
import { ClusterServer, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { ClusterPolicyIndexSchema } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { podJson } from "../testing/kubernetes-estate.ts";
import { freshPrefix, registrarClient, startRegistrar } from "../testing/registrar-client.ts";
import { createClusterClient } from "./cluster.ts";
import { runKubernetes } from "./kubernetes.ts";
import { PolicyStore, policyIndex } from "./policy-store.ts";

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

const namespace = (name: string, labels = {}) => ({
  kind: "Namespace",
  metadata: { name, labels },
});
const pod = (
  namespace: string,
  name: string,
  ports: { name: string; containerPort: number }[] = [],
) => podJson({ namespace, name, labels: {}, ips: [], node: "node-1", ports });
const policy = (name: string, rule: object) => ({
  kind: "NetworkPolicy",
  metadata: { namespace: "shop", name },
  spec: { podSelector: {}, ingress: [rule] },
});

/** Starts a registrar and its adapter on a cluster that `prepare` sets up. */
async function start(prepare: (cluster: ClusterServer) => void, budgets = DEFAULT_BUDGETS) {
  const cluster = new ClusterServer();
  const config = new KubeConfig();
  config.loadFromString(JSON.stringify(await cluster.start()));
  const service = await startRegistrar(nats, freshPrefix());
  const { bus } = service;
  const { names } = bus;
  /** Every write of a pod or of the index, in order. */
  const writes: string[] = [];
  bus.nc.subscribe(names.registryAll, {
    callback: (_, { subject, data }) => {
      const key = subject.slice(subject.lastIndexOf(".") + 1);
      if (subject === names.clusterIndex) {
        const { updating, unavailable, rulesets } = fromBinary(ClusterPolicyIndexSchema, data);
        writes.push(updating ? "updating" : unavailable || `${rulesets.length} rulesets`);
      } else if (subject.includes(".w.") && key !== "OWNER") {
        writes.push(key);
      }
    },
  });
  await bus.nc.flush();
  prepare(cluster);
  const stop = new AbortController();
  const records = recordStore(bus, "REGISTRY");
  const parts = {
    cluster: await createClusterClient(config),
    api: api(bus),
    records,
    owners: recordStore(bus, "OWNERS"),
    registry: service.registry,
    names,
    budgets,
    podWaitMs: 0,
    isActive: () => true,
    log: () => undefined,
  };
  const running = runKubernetes(parts, stop.signal);
  onTestFinished(async () => {
    stop.abort();
    await running;
    await cluster.stop();
    await service.stop();
  });
  const query = async (digests: string[]) =>
    (await registrarClient(service).list({ clusterPolicies: { digests } })).clusterPolicies;
  return {
    cluster,
    records,
    names,
    query,
    /** Waits for a write, and returns those since the last call. */
    until: async (last: RegExp) => {
      await eventually(
        `a write of ${last}`,
        async () => [...writes],
        (all) => all.some((each) => last.test(each)),
      );
      return writes.splice(0);
    },
  };
}

function grant(cluster: ClusterServer): void {
  cluster.forbidden.clear();
  cluster.put(namespace("shop"));
}

it("writes no policy record, and registers pods, without the RBAC for policies", async () => {
  const { until, records, names } = await start((cluster) => cluster.put(pod("shop", "web")));
  expect(await until(/shop_web/)).toEqual(["shop_web"]);
  expect(await records.readLast(names.clusterAll)).toBeUndefined();
});

it("stops the rendering of pods while pods and rulesets change together", async () => {
  const { cluster, until, query } = await start((server) => {
    grant(server);
    server.put(policy("named", { ports: [{ port: "sql" }] }));
    server.put(policy("team", { from: [{ namespaceSelector: { matchLabels: { team: "a" } } }] }));
  });
  await until(/^2 rulesets/);
  cluster.put(pod("shop", "web"));
  expect(await until(/shop_web/)).toEqual(["shop_web"]);
  cluster.put(pod("shop", "db", [{ name: "sql", containerPort: 5432 }]));
  expect(await until(/^3 rulesets/)).toEqual(["updating", "shop_db", "3 rulesets"]);

  // The pods' watch is ahead of the namespaces' watch.
  cluster.put(pod("lab", "early"));
  cluster.put(pod("shop", "later"));
  expect(await until(/shop_later/)).toEqual(["shop_later"]);
  const before = (await query([]))?.index?.rulesets ?? [];
  cluster.put(namespace("lab", { team: "a" }));
  expect(await until(/^3 rulesets/)).toEqual(["updating", "lab_early", "3 rulesets"]);
  const after = await eventually(
    "the new index",
    async () => (await query([]))?.index,
    (index) => index?.updating === false && `${index.rulesets}` !== `${before}`,
  );
  const added = after?.rulesets.filter((digest) => !before.includes(digest)) ?? [];
  expect((await query(added))?.rulesets.map(({ text }) => text)).toEqual([
    expect.stringContaining('["lab"]'),
  ]);
});

it("lists a new namespace without stopping the rendering of pods", async () => {
  const { cluster, until, query } = await start(grant);
  await until(/^0 rulesets/);
  cluster.put(pod("lab", "early"));
  cluster.put(pod("shop", "later"));
  await until(/shop_later/);
  cluster.put(namespace("lab"));
  expect(await until(/lab_early/)).not.toContain("updating");
  const listed = async () => (await query([]))?.index?.namespaces.join();
  await eventually("the new list", listed, (names) => names === "lab,shop");
});

it("follows a kind whose definition is installed later, and removes unused rulesets", async () => {
  const { cluster, until, query } = await start(grant);
  await until(/^0 rulesets/);
  const admin = {
    kind: "AdminNetworkPolicy",
    metadata: { name: "nodes" },
    spec: {
      priority: 1,
      subject: { namespaces: {} },
      egress: [{ action: "Deny", to: [{ nodes: {} }] }],
    },
  };
  cluster.put(admin);
  cluster.absent.clear();
  await until(/^1 rulesets/);
  const index = await eventually(
    "the index",
    async () => (await query([]))?.index,
    (found) => found?.policies === 1,
  );
  expect(index?.problems).toMatchObject([
    { object: "AdminNetworkPolicy nodes", message: expect.stringContaining("denies everything") },
  ]);
  cluster.delete(admin);
  await until(/^0 rulesets/);
  cluster.put(policy("next", {}));
  await eventually(
    "the removal",
    () => query(index?.rulesets ?? []),
    (found) => found?.rulesets.length === 0,
  );
});

it("marks policies that cannot be read as unavailable before it writes a new pod", async () => {
  const { cluster, until } = await start((server) => {
    grant(server);
    server.failing.add("AdminNetworkPolicy");
  });
  await eventually(
    "the watches",
    async () => cluster.watches,
    (count) => count >= 6,
  );
  cluster.put(pod("shop", "web"));
  expect(await until(/shop_web/)).toEqual([
    expect.stringMatching(/cannot read .*AdminNetworkPolicy/),
    "shop_web",
  ]);
  cluster.failing.clear();
  await until(/^0 rulesets/);
});

it("marks the policies as unavailable while a kind is served only in another version", async () => {
  const { cluster, until } = await start((server) => {
    grant(server);
    server.absent.delete("ClusterNetworkPolicy");
  });
  await until(/^0 rulesets/);
  cluster.otherVersions.set("ClusterNetworkPolicy", "v1");
  cluster.closeWatches();
  expect(await until(/serves/)).toEqual([
    "the cluster serves ClusterNetworkPolicy as v1, but the registrar reads only v1alpha2",
  ]);
  cluster.absent.add("ClusterNetworkPolicy");
  await until(/^0 rulesets/);
});

it("does not take a kind for absent while API discovery fails", async () => {
  const { cluster, until } = await start((server) => {
    grant(server);
    server.failing.add("discovery");
  });
  await eventually(
    "the watches",
    async () => cluster.watches,
    (count) => count >= 6,
  );
  cluster.put(pod("shop", "web"));
  expect(await until(/shop_web/)).toEqual([
    expect.stringMatching(/cannot read .*AdminNetworkPolicy/),
    "shop_web",
  ]);
});

it("refuses a write from a store that has missed another one's write", async () => {
  const { records, names, until } = await start(grant);
  const { signal } = new AbortController();
  const stale = await PolicyStore.open(records, names, signal);
  await until(/^0 rulesets/);
  const other = await eventually(
    "the index",
    () => PolicyStore.open(records, names, signal),
    ({ index }) => index !== undefined,
  );
  await other.write({ index: policyIndex({ unavailable: "foreign" }), rulesets: [] });
  await expect(
    stale.write({ index: policyIndex({ policies: 7 }), rulesets: [] }),
  ).rejects.toMatchObject({ code: "fence-lost" });
  // The adapter notices the foreign index and replaces it.
  await eventually(
    "the repair",
    () => PolicyStore.open(records, names, signal),
    ({ index }) => index?.unavailable === "",
  );
});

const manyRules = (length: number) => ({
  ...policy("large", {}),
  spec: {
    podSelector: {},
    ingress: Array.from({ length }, (_, at) => ({ ports: [{ port: 1 + at }] })),
  },
});

it("closes a policy together with the pod that takes it over a budget, and writes an Event", async () => {
  const prepare = (server: ClusterServer) => {
    grant(server);
    server.forbidden.add("Event");
    server.put(manyRules(40));
  };
  const { cluster, until, query } = await start(prepare, { namespaceMib: 1, nodeMib: 8 });
  const problems = async () => (await query([]))?.index?.problems ?? [];
  const events = async () => [...cluster.warnings.values()];
  await until(/^1 rulesets/);
  cluster.put(pod("shop", "web"));
  expect(await until(/^1 rulesets/)).toEqual(["updating", "shop_web", "1 rulesets"]);
  await eventually(
    "the problem",
    problems,
    ([first]) => first?.object === "NetworkPolicy shop/large",
  );

  // An older ClusterRole refuses Events, which must hold up nothing else.
  await eventually(
    "a refused Event",
    async () => cluster.refusedWarnings,
    (count) => count > 0,
  );
  cluster.put(pod("shop", "db"));
  expect(await until(/shop_db/)).toEqual(["shop_db"]);
  cluster.forbidden.clear();
  await eventually("the Event", events, ([first]) => /need 3 MiB/.test(`${first?.message}`));
  cluster.put(manyRules(80));
  await eventually("its update", events, ([first]) => /need 5 MiB/.test(`${first?.message}`));
  const involvedObject = { kind: "NetworkPolicy", namespace: "shop", name: "large" };
  expect(await events()).toMatchObject([{ type: "Warning", reason: "OverBudget", involvedObject }]);

  cluster.put(manyRules(2));
  await eventually("the recovery", problems, ({ length }) => length === 0);
});

it("stores hand-written slices, and says so while it may not read them", async () => {
  const slice = (name: string, address: string, labels = {}) => ({
    kind: "EndpointSlice",
    metadata: {
      namespace: "shop",
      name,
      labels: { "kubernetes.io/service-name": "db", ...labels },
    },
    addressType: "IPv4",
    endpoints: [{ addresses: [address] }],
  });
  const { cluster, query } = await start((server) => {
    grant(server);
    server.forbidden.add("EndpointSlice");
    const spec = { clusterIP: "10.96.0.7", ports: [{ port: 80 }] };
    server.put({ kind: "Service", metadata: { namespace: "shop", name: "db" }, spec });
    server.put(slice("a", "10.1.0.1"));
  });
  const stored = async () => {
    const index = (await query([]))?.index;
    const pages = (await query(index?.servicePages?.digests ?? []))?.rulesets ?? [];
    const rulesets = new Map(pages.map((page) => [page.digest, page]));
    const [db] = readClusterServices({ index, rulesets });
    return db?.unknownSlices ?? db?.slices?.map(({ endpoints }) => endpoints[0]?.address).join();
  };
  const reaches = (text: string) => eventually(text, stored, (found) => found === text);
  await reaches("unread");
  cluster.forbidden.clear();
  await reaches("10.1.0.1");
  const mirrored = "endpointslicemirroring-controller.k8s.io";
  cluster.put(slice("b", "10.1.0.2", { "endpointslice.kubernetes.io/managed-by": mirrored }));
  cluster.delete(slice("a", "10.1.0.1"));
  await reaches("10.1.0.2");
  cluster.forbidden.add("EndpointSlice");
  cluster.closeWatches();
  await reaches("unread");
});
