import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";
import { type Api, api, recordStore } from "@ringwall/bus";
import { kubernetesReports } from "@ringwall/kubernetes";
import { ClusterServer, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { type WorkloadRecord, WorkloadSource } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { kubernetesEstate, podJson } from "../testing/kubernetes-estate.ts";
import {
  freshPrefix,
  type RunningRegistrar,
  registrarClient,
  startRegistrar,
} from "../testing/registrar-client.ts";
import { type Cluster, type ClusterEvent, createClusterClient } from "./cluster.ts";
import { runKubernetes } from "./kubernetes.ts";

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

let cluster: ClusterServer;
let kubeconfig: string;
let service: RunningRegistrar;
let adapters: { stop: AbortController; running: Promise<void> }[];
let stateDirectory: string | undefined;
let lines: string[];
let reasons: unknown[];
let onFollowing: (isFollowing: boolean) => void;
beforeEach(async () => {
  cluster = new ClusterServer();
  kubeconfig = JSON.stringify(await cluster.start());
  service = await startRegistrar(nats, freshPrefix());
  adapters = [];
  stateDirectory = undefined;
  lines = [];
  reasons = [];
  onFollowing = () => undefined;
});
afterEach(async () => {
  await stopAdapters();
  await cluster.stop();
  await service.stop();
});

async function startAdapter(
  isActive = () => true,
  wrap = (client: Cluster) => client,
): Promise<Api> {
  const config = new KubeConfig();
  config.loadFromString(kubeconfig);
  const stop = new AbortController();
  const parts = {
    cluster: wrap(await createClusterClient(config)),
    api: api(service.bus),
    records: recordStore(service.bus, "REGISTRY"),
    owners: recordStore(service.bus, "OWNERS"),
    names: service.bus.names,
    registry: service.registry,
    stateDirectory,
    cacheFromPods: 2,
    isActive,
    onFollowing: (isFollowing: boolean) => onFollowing(isFollowing),
    startupTaint: "starting",
    log: (level: string, message: string, fields?: { reason?: unknown }) => {
      lines.push(`${level}: ${message}`);
      reasons.push(fields?.reason);
    },
  };
  adapters.push({ stop, running: runKubernetes(parts, stop.signal) });
  return parts.api;
}

async function stopAdapters(): Promise<void> {
  for (const { stop, running } of adapters.splice(0)) {
    stop.abort();
    await running;
  }
}

async function ids(): Promise<string[]> {
  const { workloads } = await registrarClient(service).list({ limit: 1_000 });
  return workloads.map((record) => record.id);
}

async function recordOf(id: string): Promise<WorkloadRecord | undefined> {
  const { workloads } = await registrarClient(service).list({ limit: 1_000 });
  return workloads.find((record) => record.id === id);
}

async function labelsOf(id: string): Promise<Readonly<Record<string, string>>> {
  return (await recordOf(id))?.labels ?? {};
}

interface PodDeps {
  readonly ready?: boolean;
  readonly node?: string;
  readonly phase?: string;
  readonly ips?: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
}

function pod(name: string, more: PodDeps = {}): object {
  return podJson({ namespace: "shop", name, labels: { app: "web" }, ips: ["10.0.0.1"], ...more });
}

function settled(wanted: readonly string[]): Promise<unknown> {
  return eventually(`${wanted.length} workloads`, ids, (each) => each.join() === wanted.join());
}

describe("the Kubernetes adapter", () => {
  it("mirrors the cluster into the registry and follows its changes", async () => {
    cluster.put(pod("a"));
    await startAdapter();
    await settled(["shop_a"]);
    cluster.put(pod("b"));
    await settled(["shop_a", "shop_b"]);
    cluster.delete(pod("a"));
    await settled(["shop_b"]);
  });

  it("says that it follows the cluster only once its first list is written", async () => {
    cluster.forbidden.clear();
    cluster.put({ kind: "Namespace", metadata: { name: "shop" } });
    cluster.put(pod("a"));
    const samples: boolean[] = [];
    onFollowing = (isFollowing) => samples.push(isFollowing);
    const adapterApi = await startAdapter();
    const call = adapterApi.call.bind(adapterApi);
    const released = Promise.withResolvers<void>();
    vi.spyOn(adapterApi, "call").mockImplementation(async (...args) => {
      if (args[0] === "workload.report") await released.promise;
      return call(...args);
    });
    await eventually("four samples", () => samples.length >= 4);
    released.resolve();
    expect(samples).not.toContain(true);
    await eventually("the adapter to follow", () => samples.includes(true));
    expect(await ids()).toEqual(["shop_a"]);
  });

  it("reports a pod that is new after a restart first, then a changed one, and no other", async () => {
    for (let at = 0; at < 100; at += 1) cluster.put(pod(`old-${at}`, { ips: [`10.0.1.${at}`] }));
    await startAdapter();
    await eventually("all pods", async () => (await ids()).length === 100);
    await stopAdapters();
    cluster.put(pod("old-7", { ips: ["10.0.1.7"], labels: { app: "db" } }));
    cluster.put(pod("young"));
    const calls = vi.spyOn(await startAdapter(), "call");
    await eventually("the new label", async () => (await labelsOf("shop_old-7")).app === "db");
    const first = calls.mock.calls.find(([name]) => name === "workload.report");
    expect(first?.[1]).toMatchObject({ id: "shop_young", more: [] });
    const reports = calls.mock.calls.filter(([name]) => name === "workload.report");
    expect(reports.at(-1)?.[1]).toMatchObject({ id: "shop_old-7", more: [] });
    expect(JSON.stringify(reports)).not.toMatch(/shop_old-(?!7")/);
  });

  it("repairs an unchanged pod after a late write of the former adapter, but no deleted one", async () => {
    const [kept, deleted] = [pod("kept", { ips: ["10.0.0.2"] }), pod("deleted")];
    cluster.put(kept);
    cluster.put(deleted);
    await startAdapter();
    await settled(["shop_deleted", "shop_kept"]);
    await stopAdapters();
    lines.length = 0;
    await startAdapter();
    await eventually("the list", () => lines.some((line) => /was read/.test(line)));
    cluster.delete(deleted);
    await settled(["shop_kept"]);
    const late = { id: "shop_kept", source: WorkloadSource.KUBERNETES, labels: { app: "old" } };
    expect(await registrarClient(service).report(late)).toMatchObject({ changed: true });
    await eventually("the repair", async () => (await labelsOf("shop_kept")).app === "web");
    expect(await ids()).toEqual(["shop_kept"]);
  });

  it("hands pods, labels and pod CIDRs to a node that joins after they were read", async () => {
    const node = (zone: string) => ({
      kind: "Node",
      metadata: { name: "node-0", labels: { zone } },
      spec: { podCIDRs: ["10.4.0.0/24", "fd00:4::/64"] },
    });
    const zone = async () => (await labelsOf("node-0"))["kubernetes.io/node/zone"];
    cluster.put(node("a"));
    cluster.put(pod("pending", { ips: [], node: "" }));
    cluster.put(pod("scheduled", { ips: [], phase: "Pending" }));
    await startAdapter();
    await settled(["shop_scheduled"]);
    expect(await recordOf("shop_scheduled")).toMatchObject({
      host: "",
      instance: "uid-shop-scheduled",
    });
    await registrarClient(service).admit({ id: "node-0", node: true });
    await eventually(
      "the host",
      () => recordOf("shop_scheduled"),
      (each) => each?.host === "node-0",
    );
    await eventually("the label", zone, (each) => each === "a");
    expect((await recordOf("node-0"))?.guestNetworks).toEqual(["10.4.0.0/24", "fd00:4::/64"]);
    cluster.put(node("b"));
    cluster.put(pod("scheduled", { phase: "Succeeded" }));
    await eventually("the new label", zone, (each) => each === "b");
    await settled(["node-0"]);
  });

  it("warns and still registers pods if it may not read nodes", async () => {
    cluster.forbidden.add("Node");
    cluster.put(pod("a"));
    await startAdapter();
    await settled(["shop_a"]);
    await eventually("the warning", () => lines.join().includes("may not read nodes"));
  });

  it("logs a pod that has too many labels", async () => {
    const labels = Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`k${at}`, ""]));
    cluster.put(pod("a", { labels }));
    await startAdapter();
    await settled(["shop_a"]);
    expect(lines).toContain("warn: a Kubernetes object was not fully converted");
  });

  it("recovers when watches are closed, expire or fail", async () => {
    cluster.put(pod("a"));
    await startAdapter();
    await settled(["shop_a"]);
    cluster.put(pod("b"));
    cluster.closeWatches();
    await settled(["shop_a", "shop_b"]);
    cluster.compact();
    cluster.closeWatches();
    cluster.delete(pod("b"));
    cluster.compact();
    await settled(["shop_a"]);
    cluster.failures = 2;
    cluster.closeWatches();
    cluster.put(pod("c"));
    await settled(["shop_a", "shop_c"]);
    expect(lines.some((line) => line.startsWith("warn: Kubernetes can't be read"))).toBe(true);
  });

  it("lists several pages, and removes pods deleted while it was stopped", async () => {
    const estate = kubernetesEstate();
    for (const object of estate.objects) cluster.put(object);
    for (let index = 0; index < 400; index += 1) cluster.put(pod(`extra-${index}`));
    await startAdapter();
    const wanted = estate.expected.size + 400;
    await eventually("the whole estate", ids, (each) => each.length === wanted);
    await stopAdapters();
    cluster.delete(pod("extra-0"));
    await startAdapter();
    await eventually("the removal", ids, (each) => each.length === wanted - 1);
    expect(cluster.lists).toBe(4);
  });

  it("applies a long list in slices, and removes nothing while it lists again", async () => {
    const count = 600;
    for (let index = 0; index < count; index += 1) cluster.put(pod(`p-${index}`));
    /** The pods that were first read in the current turn of the event loop, and the most in any turn. */
    const read = { now: new Set<unknown>(), most: 0 };
    const seen = new Set<unknown>();
    const counted = (item: unknown) =>
      new Proxy(Object(item), {
        get(target, key) {
          if (seen.has(item)) return Reflect.get(target, key);
          seen.add(item);
          if (read.now.size === 0) setImmediate(() => read.now.clear());
          read.most = Math.max(read.most, read.now.add(item).size);
          return Reflect.get(target, key);
        },
      });
    const registrar = await startAdapter(undefined, (client) => ({
      ...client,
      list: async (kind, ...rest) => {
        const list = await client.list(kind, ...rest);
        return kind === "Pod" ? { ...list, items: list.items.map(counted) } : list;
      },
    }));
    const calls = vi.spyOn(registrar, "call");
    await eventually("all pods", ids, (each) => each.length === count);

    cluster.closeWatches();
    cluster.put(pod("new"));
    cluster.compact();
    await eventually(
      "the second list",
      () => lines.filter((line) => /was read/.test(line)).length > 1,
    );
    await eventually("the new pod", ids, (each) => each.length === count + 1);
    expect(calls.mock.calls.map(([name]) => name)).not.toContain("workload.deregister");
    expect(calls).toHaveBeenCalled();
    expect(read.most).toBe(250);
  });

  it("removes nothing when the first list is empty and the cluster is unidentified", async () => {
    for (const name of ["a", "b", "c", "d"]) cluster.put(pod(name));
    await startAdapter();
    await eventually("four pods", ids, (each) => each.length === 4);
    await stopAdapters();
    cluster.forgetAll();
    await startAdapter();
    await eventually("the alarm", () =>
      lines.some((line) => line.includes("keeping their workloads")),
    );
    expect(await ids()).toHaveLength(4);
  });

  it("removes nothing when a later list is empty and the cluster is unidentified", async () => {
    for (const name of ["a", "b", "c", "d"]) cluster.put(pod(name));
    await startAdapter();
    await eventually("four pods", ids, (each) => each.length === 4);
    cluster.closeWatches();
    cluster.put(pod("a"));
    cluster.compact();
    cluster.forgetAll();
    await eventually("the alarm", () =>
      lines.some((line) => line.includes("keeping their workloads")),
    );
    expect(await ids()).toHaveLength(4);
  });

  it("removes a vanished pod whose address another pod has, even while mass removal is blocked", async () => {
    const names = ["a", "b", "c", "d"];
    for (const [at, name] of names.entries()) cluster.put(pod(name, { ips: [`10.0.0.${at}`] }));
    await startAdapter();
    await eventually("four pods", ids, (each) => each.length === 4);
    await stopAdapters();
    cluster.forgetAll();
    cluster.put(pod("e", { ips: ["10.0.0.0"] }));
    await startAdapter();
    await settled(["shop_b", "shop_c", "shop_d", "shop_e"]);
    cluster.put(pod("f", { ips: ["10.0.0.1"] }));
    await settled(["shop_c", "shop_d", "shop_e", "shop_f"]);
  });

  it("keeps following a cluster that was restored from an older backup", async () => {
    cluster.put(pod("a"));
    const restore = cluster.backup();
    for (let round = 0; round < 20; round += 1) cluster.put(pod("a", { labels: { app: "db" } }));
    cluster.put(pod("b"));
    await startAdapter();
    await settled(["shop_a", "shop_b"]);
    restore();
    await settled(["shop_a"]);
    expect(await labelsOf("shop_a")).toMatchObject({ app: "web" });
    cluster.put(pod("a", { labels: { app: "quarantine" } }));
    await eventually(
      "the new label",
      () => labelsOf("shop_a"),
      ({ app }) => app === "quarantine",
    );
  });

  it("leaves workloads of other sources alone", async () => {
    await registrarClient(service).report({ id: "vm-1", source: WorkloadSource.OPERATOR });
    cluster.put(pod("a"));
    await startAdapter();
    await settled(["shop_a", "vm-1"]);
  });

  it("contacts the cluster only while its instance is active", async () => {
    let active = false;
    cluster.put(pod("a"));
    await startAdapter(() => active);
    await startAdapter(() => false);
    expect(cluster.lists).toBe(0);
    active = true;
    await settled(["shop_a"]);
    expect(cluster.lists).toBe(2);
  });
});

describe("a restart with cached pods", () => {
  const [a, b, c] = ["a", "b", "c"].map((name, at) => pod(name, { ips: [`10.0.1.${at}`] })) as [
    object,
    object,
    object,
  ];

  beforeEach(async () => {
    const directory = mkdtempDisposableSync(join(tmpdir(), "ringwall-pods-"));
    stateDirectory = directory.path;
    cluster.forbidden.clear();
    cluster.put({ kind: "Namespace", metadata: { name: "shop" } });
    for (const each of [a, b, c]) cluster.put(each);
    await startAdapter();
    await settled(["shop_a", "shop_b", "shop_c"]);
    await stopAdapters();
    return () => directory.remove();
  });

  /** Starts an adapter, and returns its writes as of the moment at which it says that it follows the cluster. */
  async function writesUntilFollowing(wrap?: (client: Cluster) => Cluster): Promise<string[]> {
    const following = Promise.withResolvers<void>();
    onFollowing = (isFollowing) => isFollowing && following.resolve();
    const calls = vi.spyOn(await startAdapter(undefined, wrap), "call");
    await following.promise;
    return calls.mock.calls
      .filter(([name]) => name === "workload.report" || name === "workload.deregister")
      .flatMap(([name, request]) => {
        const { id, more = [] } = request as { id: string; more?: { id: string }[] };
        return [{ id }, ...more].map((each) => `${name} ${each.id}`);
      })
      .sort();
  }

  it("writes only what has changed, lists no pods, and keeps watching", async () => {
    cluster.delete(a);
    cluster.put(pod("b", { ips: ["10.0.1.1"], labels: { app: "db" } }));
    cluster.put(pod("d"));
    expect(await writesUntilFollowing()).toEqual([
      "workload.deregister shop_a",
      "workload.report shop_b",
      "workload.report shop_d",
    ]);
    cluster.delete(b);
    await settled(["shop_c", "shop_d"]);
    expect(cluster.podLists).toBe(1);
  });

  it("writes no old state after another instance was active, however slow the replay is", async () => {
    const own = stateDirectory;
    stateDirectory = undefined;
    await startAdapter();
    cluster.delete(a);
    cluster.put(pod("passing", { ips: ["10.0.1.0"] }));
    await settled(["shop_b", "shop_c", "shop_passing"]);
    cluster.delete(pod("passing"));
    cluster.put(pod("heir", { ips: ["10.0.1.0"] }));
    await settled(["shop_b", "shop_c", "shop_heir"]);
    await stopAdapters();
    stateDirectory = own;
    // Each watch of the replay delivers one change, after a round trip to the registrar.
    const writes = await writesUntilFollowing((client) => ({
      ...client,
      async watch(kind, from, signal, onEvent, options) {
        if (options === undefined) return client.watch(kind, from, signal, onEvent);
        const events: ClusterEvent[] = [];
        await client.watch(kind, from, signal, (each) => events.push(each), { timeoutSeconds: 3 });
        await ids();
        const [first] = events;
        if (first === undefined) return client.watch(kind, from, signal, onEvent, options);
        onEvent(first);
        return { kind: "closed", resourceVersion: Object(first.object).metadata.resourceVersion };
      },
    }));
    expect({ writes, lists: cluster.podLists }).toEqual({ writes: [], lists: 2 });
  });

  it("repairs a registry that has lost a pod", async () => {
    await registrarClient(service).deregister("shop_b");
    expect(await writesUntilFollowing()).toEqual(["workload.report shop_b"]);
    expect(cluster.podLists).toBe(1);
  });

  it("writes nothing after a 410, and does not claim to follow, until the list is complete", async () => {
    cluster.delete(a);
    cluster.compact();
    const listed = Promise.withResolvers<void>();
    const samples: boolean[] = [];
    onFollowing = (isFollowing) => samples.push(isFollowing);
    const adapterApi = await startAdapter(undefined, (client) => ({
      ...client,
      async list(kind, ...rest) {
        if (kind === "Pod") await listed.promise;
        return client.list(kind, ...rest);
      },
    }));
    const calls = vi.spyOn(adapterApi, "call");
    await eventually("the expiry", () => reasons.includes("its version has expired"));
    await eventually("three samples", () => samples.length >= 3);
    const called = calls.mock.calls.map(([name]) => name);
    listed.resolve();
    expect(samples).not.toContain(true);
    expect(called.filter((name) => name !== "workload.list")).toEqual([]);
    await settled(["shop_b", "shop_c"]);
  });
});

describe("pods that a list lacks", () => {
  const names = ["a", "b", "c", "d"];
  const workerIds = names.map((name) => `shop_${name}`);
  const workers = names.map((name, at) => pod(name, { ips: [`10.0.1.${at + 1}`] }));

  function setClusterId(uid: string): void {
    cluster.forbidden.clear();
    cluster.put({ kind: "Namespace", metadata: { name: "kube-system", uid } });
    cluster.put({ kind: "Namespace", metadata: { name: "shop" } });
  }

  async function registerWorkers(): Promise<void> {
    setClusterId("first");
    for (const worker of workers) cluster.put(worker);
    await startAdapter();
    await settled(workerIds);
    await stopAdapters();
  }

  /** Registers pods as earlier releases did. */
  async function registerWithoutClusterId(items: readonly object[]): Promise<void> {
    const { reports } = kubernetesReports({ kind: "List", items }, { strict: false });
    for (const report of reports) await registrarClient(service).report(report);
  }

  async function expectKept(wanted: readonly string[]): Promise<void> {
    await eventually("the alarm", () => lines.join().includes("keeping their workloads"));
    await settled(wanted);
    lines.length = 0;
  }

  it("removes the deleted, finished and replaced pods of the same cluster", async () => {
    await registerWorkers();
    for (const worker of workers) cluster.delete(worker);
    cluster.put(pod("a", { phase: "Failed" }));
    cluster.put({ kind: "Pod", metadata: { namespace: "shop", name: "b", uid: "unscheduled" } });
    await startAdapter();
    await settled([]);
  });

  it.each([true, false])(
    "recognizes an earlier release's cluster by a surviving pod (may read namespaces: %s)",
    async (mayRead) => {
      await registerWithoutClusterId([...workers, pod("db")]);
      if (mayRead) setClusterId("first");
      cluster.put(pod("db"));
      await startAdapter();
      await settled(["shop_db"]);
    },
  );

  it("recognizes the cluster by a joined node's name and address", async () => {
    const node = (address: string) => ({
      kind: "Node",
      metadata: { name: "node-0" },
      status: { addresses: [{ type: "InternalIP", address }] },
    });
    const client = registrarClient(service);
    await client.report({
      id: "node-0",
      source: WorkloadSource.OPERATOR,
      addresses: ["10.9.0.1/24"],
    });
    await client.admit({ id: "node-0", node: true });
    await registerWithoutClusterId(workers);
    cluster.put(node("10.8.0.1"));
    await startAdapter();
    await expectKept(["node-0", ...workerIds]);
    cluster.put(node("10.9.0.1"));
    await settled(["node-0"]);
  });

  it.each([
    ["this release", registerWorkers],
    ["an earlier release", () => registerWithoutClusterId(workers)],
  ])("keeps the pods of %s through restarts against another cluster", async (_, register) => {
    await register();
    cluster.forgetAll();
    setClusterId("second");
    cluster.put(pod("other"));
    for (let start = 0; start < 2; start += 1) {
      await startAdapter();
      await expectKept([...workerIds, "shop_other"]);
      await stopAdapters();
    }
  });

  it("keeps running pods that a faulty list leaves out", async () => {
    await registerWorkers();
    cluster.delete(pod("a"));
    await startAdapter(undefined, (client) => ({
      ...client,
      list: async (kind, signal) => {
        const list = await client.list(kind, signal);
        return kind === "Pod" ? { ...list, items: [] } : list;
      },
    }));
    await expectKept(workerIds.slice(1));
  });

  it.each([404, 500])(
    "keeps pods while a proxy answers %i, and then removes them",
    async (status) => {
      await registerWorkers();
      for (const worker of workers) cluster.delete(worker);
      cluster.podStatus = status;
      await startAdapter();
      await expectKept(workerIds);
      cluster.podStatus = undefined;
      await settled([]);
    },
  );

  it("does not register a pod that vanished while its report was queued", async () => {
    const reads = () => lines.filter((line) => line.includes("was read")).length;
    cluster.forbidden.clear();
    cluster.put({ kind: "Namespace", metadata: { name: "lab" } });
    await startAdapter();
    await eventually("the first list", () => reads() === 1 && cluster.watches === 6);
    // This report waits for its namespace. The next pod shows that the adapter has read it.
    cluster.put(pod("a"));
    cluster.put(podJson({ namespace: "lab", name: "x", labels: {}, ips: [] }));
    await settled(["lab_x"]);
    cluster.closeWatches();
    cluster.delete(pod("a"));
    cluster.compact();
    await eventually("the second list", () => reads() > 1);
    setClusterId("first");
    cluster.put(pod("b"));
    await settled(["lab_x", "shop_b"]);
    cluster.put(pod("c"));
    await settled(["lab_x", "shop_b", "shop_c"]);
  });
});

describe("nodes", () => {
  const node = (
    number: number,
    { network = "10.9.0", taints = [] as string[], uid = "first" } = {},
  ) => ({
    kind: "Node",
    metadata: { name: `node-${number}`, uid, labels: { zone: "a" } },
    spec: { taints: taints.map((key) => ({ key })) },
    status: {
      addresses: [{ address: `${network}.${number}` }],
      nodeInfo: { bootID: `boot-${uid}` },
    },
  });
  const logged = (text: string) => eventually(text, () => lines.join().includes(text));
  const expectTaints = (...keys: string[]) =>
    expect(cluster.node("node-1")).toMatchObject({ spec: node(1, { taints: keys }).spec });

  async function register(number: number, attributes: Record<string, string>): Promise<void> {
    const [client, id] = [registrarClient(service), `node-${number}`];
    await client.admit({ id, node: true });
    await client.report({
      id,
      source: WorkloadSource.AGENT,
      addresses: [`10.9.0.${number}`],
      attributes,
    });
  }

  async function startTwoNodes(): Promise<void> {
    for (const number of [1, 2]) {
      await register(number, { rejoins: "true" });
      cluster.put(node(number));
    }
    cluster.put(pod("a", { node: "node-2" }));
    await startAdapter();
    for (const id of ["node-1", "node-2"]) {
      await eventually("the labels", async () => "kubernetes.io/node/zone" in (await labelsOf(id)));
    }
    await settled(["node-1", "node-2", "shop_a"]);
  }

  it("removes a node and its pods that was deleted while the adapter was down", async () => {
    await startTwoNodes();
    await stopAdapters();
    cluster.delete(node(2));
    await startAdapter();
    await settled(["node-1"]);
    cluster.put(node(2));
    await settled(["node-1", "shop_a"]);
  });

  it("keeps all nodes while it reads another cluster with the same node names", async () => {
    await startTwoNodes();
    await stopAdapters();
    cluster.delete(node(2));
    cluster.put(node(1, { network: "10.8.0" }));
    await startAdapter();
    await logged("has none of the registered nodes");
    expect(await ids()).toEqual(["node-1", "node-2", "shop_a"]);
  });

  it("removes the start-up taint only on a report from the node's present boot", async () => {
    await register(1, { protected_boot: "boot-former" });
    cluster.put(node(1, { taints: ["starting", "gpu", "starting"] }));
    await startAdapter();
    await logged("keeps its start-up taint");
    expectTaints("starting", "gpu", "starting");
    await register(1, { protected_boot: "boot-first" });
    await logged("taint was removed");
    expectTaints("gpu");
  });

  it("names the cause when the patch does not reach the API server", async () => {
    await register(1, { protected_boot: "boot-first" });
    cluster.put(node(1, { taints: ["starting"] }));
    const cause = Object.assign(new Error("expired"), { code: "CERT_HAS_EXPIRED" });
    await startAdapter(undefined, (client) => ({
      ...client,
      patchNode: () => Promise.reject(new TypeError("fetch failed", { cause })),
    }));
    await logged("keeps its start-up taint");
    expect(reasons).toContain("the patch failed (CERT_HAS_EXPIRED); trying again");
    expectTaints("starting");
  });

  it.each([
    ["gets another taint", { taints: ["gpu", "starting"] }, "taint was removed", ["gpu"]],
    ["is replaced", { taints: ["starting"], uid: "second" }, "keeps its start-up", ["starting"]],
  ])(
    "loses no taint of a Node that %s just before the patch",
    async (_name, change, line, left) => {
      await register(1, { protected_boot: "boot-first" });
      cluster.put(node(1, { taints: ["starting"] }));
      const changes = [node(1, change)];
      await startAdapter(undefined, (client) => ({
        ...client,
        patchNode: (...args) => {
          for (const changed of changes.splice(0)) cluster.put(changed);
          return client.patchNode(...args);
        },
      }));
      await logged(line);
      expectTaints(...left);
    },
  );
});
