import { KubeConfig } from "@kubernetes/client-node";
import { api, recordStore } from "@ringwall/bus";
import { CONTROLLER_NAME } from "@ringwall/kubernetes/routes";
import { readFollowedRoutes } from "@ringwall/policy";
import { ClusterRecords } from "@ringwall/streams";
import { ClusterServer, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { podJson } from "../testing/kubernetes-estate.ts";
import { freshPrefix, startRegistrar } from "../testing/registrar-client.ts";
import { createClusterClient } from "./cluster.ts";
import { runKubernetes } from "./kubernetes.ts";
import { RegistryWriter } from "./registry-writer.ts";

vi.mock("./pause.ts", async () => {
  const { setTimeout } = await import("node:timers/promises");
  return { pause: (forMs: number) => setTimeout(Math.min(forMs, 40)) };
});
vi.setConfig({ testTimeout: 120_000 });

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

interface Entry {
  readonly controllerName: string;
  readonly conditions: readonly {
    readonly reason: string;
    readonly message: string;
    readonly observedGeneration: number;
  }[];
}

const OTHER = { controllerName: "example.com/edge", parentRef: { name: "edge" }, conditions: [] };

function service(namespace: string, name: string, ports = [80]): object {
  const spec = {
    clusterIP: "10.96.0.1",
    selector: { name },
    ports: ports.map((port) => ({ port })),
  };
  return { kind: "Service", metadata: { namespace, name }, spec };
}

/** The weight is also the generation. */
function route(namespace: string, weight: number, backend: object = {}) {
  return {
    kind: "TCPRoute",
    metadata: { namespace, name: "api", uid: `route-${namespace}`, generation: weight },
    spec: {
      parentRefs: [{ group: "", kind: "Service", name: "api" }],
      rules: [{ backendRefs: [{ name: "api", port: 80, weight, ...backend }] }],
    },
  };
}

/** Starts a registrar on a cluster with two namespaces, which serves TCPRoutes in these versions. */
async function start(versions = ["v1"]) {
  const server = new ClusterServer();
  const config = new KubeConfig();
  config.loadFromString(JSON.stringify(await server.start()));
  server.forbidden.clear();
  server.gatewayVersions.set("TCPRoute", versions);
  for (const name of ["pay", "shop"]) {
    server.put({ kind: "Namespace", metadata: { name } });
    server.put(service(name, "api"));
  }
  const registrar = await startRegistrar(nats, freshPrefix());
  const { bus } = registrar;
  const records = recordStore(bus, "REGISTRY");
  const state = { isFollowing: false, writes: Promise.resolve() };
  const deps = {
    cluster: await createClusterClient(config),
    api: api(bus),
    records: {
      scan: records.scan.bind(records),
      readLast: records.readLast.bind(records),
      append: async (...call: Parameters<typeof records.append>) => {
        await state.writes;
        return records.append(...call);
      },
    },
    owners: recordStore(bus, "OWNERS"),
    registry: registrar.registry,
    names: bus.names,
    routeWaitMs: 60_000,
    isActive: () => true,
    onFollowing: (isFollowing: unknown) => Object.assign(state, { isFollowing: !!isFollowing }),
    log: () => undefined,
  };
  let stop = async () => {};
  const restart = async (gatewayRoutes: boolean) => {
    await stop();
    const abort = new AbortController();
    const followedRoutes = gatewayRoutes ? (["TCPRoute", "UDPRoute"] as const) : [];
    const running = runKubernetes({ ...deps, followedRoutes }, abort.signal);
    stop = () => {
      abort.abort();
      return running;
    };
  };
  await restart(true);
  onTestFinished(async () => {
    await stop();
    await server.stop();
    await registrar.stop();
  });
  const stored = async () => {
    const found = new ClusterRecords(bus.names);
    const all = await records.scan(bus.names.clusterAll, new AbortController().signal);
    for (const record of all) found.apply(record);
    const weights = readFollowedRoutes(found).flatMap(({ namespace, split: [first] }) =>
      first ? `${namespace} ${first.port?.invalid ? "refused" : first.weight}` : [],
    );
    return { ...found.index?.followedRoutes, index: found.index, weights: weights.sort().join() };
  };
  const entries = (namespace: string): Entry[] =>
    Object(server.get(route(namespace, 0))).status?.parents ?? [];
  const statusOf = (namespace: string) =>
    entries(namespace)
      .filter(({ controllerName }) => controllerName === CONTROLLER_NAME)
      .flatMap(({ conditions }) => conditions.slice(0, 2))
      .map(({ reason, observedGeneration }) => `${reason} ${observedGeneration}`)
      .join();
  return {
    server,
    state,
    restart,
    entries,
    statusOf,
    /** Changes a route as `kubectl apply` does, which keeps its status. */
    apply: (object: object) => server.put({ ...server.get(object), ...object }),
    until: (holds: (found: Awaited<ReturnType<typeof stored>>) => boolean) =>
      eventually(`${holds}`, stored, holds),
    /** Waits until the third condition of the route in `pay` matches, as `REASON GENERATION: MESSAGE`. */
    hasFinding: (wanted: RegExp) =>
      eventually(
        `${wanted}`,
        () => {
          const { reason, observedGeneration, message } = entries("pay")[0]?.conditions[2] ?? {};
          return `${reason} ${observedGeneration}: ${message}`;
        },
        (found) => wanted.test(found),
      ),
    hasStatus: (namespace: string, wanted: string) =>
      eventually(
        wanted,
        () => statusOf(namespace),
        (found) => found === wanted,
      ),
  };
}

it("writes a status only once the route is stored, and keeps another controller's entry", async () => {
  const { server, state, apply, until, hasStatus, statusOf, entries, restart } = await start();
  server.put({ ...route("pay", 1), status: { parents: [OTHER] } });
  await hasStatus("pay", "Accepted 1,ResolvedRefs 1");
  expect(await until(() => true)).toMatchObject({ weights: "pay 1", accepted: 1 });

  let resume = () => {};
  state.writes = new Promise((resolve) => {
    resume = resolve;
  });
  apply(route("pay", 2));
  apply({ ...route("pay", 2), status: { parents: [OTHER] } });
  const { lists } = server;
  server.compact();
  server.broadcast("ERROR", { kind: "Status", code: 410 });
  server.closeWatches();
  await eventually("a new list", () => server.lists >= lists + 2);
  expect(statusOf("pay")).toBe("");
  resume();
  await hasStatus("pay", "Accepted 2,ResolvedRefs 2");

  // The other controller overwrites the whole status.
  apply({ ...route("pay", 2), status: { parents: [OTHER] } });
  await hasStatus("pay", "Accepted 2,ResolvedRefs 2");
  expect(entries("pay")[0]).toEqual(OTHER);

  await restart(true);
  server.put(route("shop", 1));
  await hasStatus("shop", "Accepted 1,ResolvedRefs 1");
  expect(server.statusWrites).toBe(4);

  apply({ ...route("pay", 3), spec: { parentRefs: [{ name: "edge" }] } });
  await hasStatus("pay", "");
  expect(entries("pay")).toEqual([OTHER]);
  await until(({ weights }) => weights === "shop 1");

  await restart(false);
  await until(({ index }) => index !== undefined && index.followedRoutes === undefined);
  await hasStatus("shop", "");
  expect(entries("pay")).toEqual([OTHER]);
});

it("says which backend breaks calls, as weights, pods and policies change", async () => {
  const { server, apply, hasFinding, until } = await start();
  const pod = (namespace: string, name: string, number: number, ready = true) =>
    podJson({ namespace, name, labels: { name }, ips: [`10.0.0.${number}`], ready });
  const split = (generation: number, stable: number, canary: number) => {
    const base = route("pay", generation);
    const backendRefs = Object.entries({ api: stable, canary }).map(([name, weight]) => ({
      name,
      port: 80,
      weight,
    }));
    apply({ ...base, spec: { ...base.spec, rules: [{ backendRefs }] } });
  };
  const policy = (namespace: string, spec: object) => ({
    kind: "NetworkPolicy",
    metadata: { namespace, name: "p" },
    spec,
  });
  const named = (name: string) => ({ podSelector: { matchLabels: { name } } });
  server.put(service("pay", "canary"));
  for (const each of [pod("pay", "api", 1), pod("pay", "till", 2), pod("shop", "web", 3)])
    server.put(each);
  split(1, 100, 0);
  await hasFinding(/^BackendsReachable 1/);
  split(2, 50, 50);
  await hasFinding(/^NoEndpoints 2: .* port 80 of pay\/canary/);
  server.put(pod("pay", "canary", 4));
  await hasFinding(/^BackendsReachable 2/);
  server.put(pod("pay", "canary", 4, false));
  await hasFinding(/^NoEndpoints 2/);
  server.put(pod("pay", "canary", 4));
  split(3, 0, 0);
  await hasFinding(/^NoWeight 3/);

  server.put(policy("pay", named("canary")));
  split(4, 100, 0);
  await hasFinding(/^BackendsReachable 4/);
  split(5, 0, 100);
  await hasFinding(
    /^DeniedByPolicy 5: NetworkPolicy pay\/p denies the calls from the pod till .* pay\/canary/,
  );
  await until(({ problems }) =>
    /calls fail: NetworkPolicy pay\/p/.test(problems?.[0]?.message ?? ""),
  );
  await eventually("an Event", () =>
    [...server.warnings.values()].some((event) => Object(event).reason === "DeniedByPolicy"),
  );
  // Pods that may call neither backend are no callers.
  server.put(policy("pay", { podSelector: {}, ingress: [{ from: [named("till")] }] }));
  await hasFinding(/^BackendsReachable 5/);
  await until(({ problemCount }) => problemCount === 0);
  server.put(policy("pay", { podSelector: {}, ingress: [{ ports: [{ port: 81 }] }] }));
  await hasFinding(/^DeniedByPolicy 5/);

  server.delete(policy("pay", {}));
  const to = [{ ...named("api"), namespaceSelector: {} }];
  server.put(policy("shop", { podSelector: {}, policyTypes: ["Egress"], egress: [{ to }] }));
  await hasFinding(
    /a NetworkPolicy in another namespace denies the calls from a pod in another namespace/,
  );
});

it("rejects an HTTPRoute until a mesh answers, and follows TCPRoutes without the right to read those", async () => {
  const { server, until, state } = await start();
  server.gatewayVersions.set("HTTPRoute", ["v1beta1"]);
  const http = { ...route("shop", 1), kind: "HTTPRoute" };
  const parents = (): Entry[] => Object(server.get(http)).status?.parents ?? [];
  server.put(http);
  await eventually("a rejection", () =>
    /httpRoutesByConnection/.test(parents()[0]?.conditions[0]?.message ?? ""),
  );
  const mesh = { ...OTHER, parentRef: http.spec.parentRefs[0] };
  server.put({ ...http, status: { parents: [...parents(), mesh] } });
  await eventually("only the mesh's entry", parents, ({ length }) => length === 1);
  expect(parents()).toEqual([mesh]);
  await until(({ problemCount }) => problemCount === 0);

  server.forbidden.add("HTTPRoute").add("GRPCRoute");
  server.closeWatches();
  server.put(route("pay", 1));
  await until(({ weights, unavailable }) => weights === "pay 1" && unavailable === "");
  await eventually("following", () => state.isFollowing);
});

it("stores the pods of a new selector before it takes the former ones out", async () => {
  const { server } = await start();
  const { report } = RegistryWriter.prototype;
  const sent: string[] = [];
  const spy = vi.spyOn(RegistryWriter.prototype, "report");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: RegistryWriter, request) {
    sent.push(`${request.id} [${request.services}] ${this.isIdle ? "first" : "beside"}`);
    report.call(this, request);
  });
  const takeTwo = async () => {
    await eventually(
      "two reports",
      () => sent.length,
      (count) => count >= 2,
    );
    return sent.splice(0);
  };
  for (const [at, name] of ["api", "next"].entries())
    server.put(podJson({ namespace: "pay", name, labels: { name }, ips: [`10.0.0.${at + 1}`] }));
  await takeTwo();
  const stable: { spec?: object } = service("pay", "api");
  server.put({ ...stable, spec: { ...stable.spec, selector: { name: "next" } } });
  expect(await takeTwo()).toEqual([
    expect.stringContaining("pay_next [pay/api]"),
    "pay_api [] first",
  ]);
});

it("stores a new weight only after the pods that came before it", async () => {
  const { server, until, apply } = await start();
  server.put(route("pay", 1));
  await until(({ weights }) => weights === "pay 1");
  const stored = Promise.withResolvers<void>();
  const spies = [
    vi.spyOn(RegistryWriter.prototype, "isIdle", "get").mockReturnValue(false),
    vi.spyOn(RegistryWriter.prototype, "idle").mockReturnValue(stored.promise),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
  apply(route("pay", 2));
  await eventually("a wait for the pods", () => spies[1].mock.calls.length > 0);
  expect(await until(() => true)).toMatchObject({ weights: "pay 1" });
  stored.resolve();
  await until(({ weights }) => weights === "pay 2");
});

it("follows the definitions as they arrive, change their versions and go", async () => {
  const { server, until, hasStatus, apply } = await start([]);
  await until(({ unavailable }) => unavailable === "");
  server.gatewayVersions.set("TCPRoute", ["v1alpha2"]).set("ReferenceGrant", ["v1beta1"]);
  server.put(route("pay", 1, { namespace: "shop" }));
  await hasStatus("pay", "Accepted 1,RefNotPermitted 1");
  await until(({ weights }) => weights === "pay refused");
  const [event] = await eventually(
    "an Event",
    () => [...server.warnings.values()],
    (all) => all.length > 0,
  );
  expect(event).toMatchObject({
    reason: "RefNotPermitted",
    involvedObject: { kind: "TCPRoute", apiVersion: "gateway.networking.k8s.io/v1alpha2" },
  });
  const from = [{ group: "gateway.networking.k8s.io", kind: "TCPRoute", namespace: "pay" }];
  const spec = { from, to: [{ group: "", kind: "Service" }] };
  const grant = { kind: "ReferenceGrant", metadata: { namespace: "shop", name: "pay" }, spec };
  server.put(grant);
  await until(({ weights }) => weights === "pay 1");
  server.delete(grant);
  await until(({ weights }) => weights === "pay refused");

  const serve = (versions: string[]) => {
    server.gatewayVersions.set("TCPRoute", versions);
    server.closeWatches();
  };
  serve(["v1"]);
  apply(route("pay", 2));
  await hasStatus("pay", "Accepted 2,ResolvedRefs 2");
  serve(["v2"]);
  await until(({ unavailable = "" }) => unavailable.includes("serves TCPRoute as v2"));
  serve([]);
  await until(({ unavailable, weights }) => unavailable === "" && weights === "");
});

it("confirms no route while routes can't be read, and goes on with policies", async () => {
  const { server, state, until } = await start();
  server.put(route("pay", 1));
  await until(({ weights }) => weights === "pay 1");
  await eventually("following", () => state.isFollowing);
  server.forbidden.add("UDPRoute").add("TCPRoute");
  server.closeWatches();
  await until(({ unavailable = "" }) => /lacks list and watch on TCPRoute/.test(unavailable));
  server.put({ kind: "NetworkPolicy", metadata: { namespace: "pay", name: "all" }, spec: {} });
  expect(await until(({ index }) => index?.policies === 1)).toMatchObject({ weights: "pay 1" });
  await eventually("the end of following", () => !state.isFollowing);
  server.forbidden.clear();
  await eventually("following", () => state.isFollowing);

  server.failing.add("NetworkPolicy");
  server.closeWatches();
  await until(({ unavailable = "" }) => unavailable.includes("cannot read NetworkPolicy"));
});

it("lets neither a namespace's failing statuses nor its budget hold up another", async () => {
  const { server, until, hasStatus } = await start();
  server.readOnlyNamespaces.add("pay");
  server.put(route("pay", 1));
  await until(({ problems }) => /status: it answered 403/.test(problems?.[0]?.message ?? ""));
  server.put(route("shop", 1));
  await hasStatus("shop", "Accepted 1,ResolvedRefs 1");
  server.readOnlyNamespaces.clear();
  await hasStatus("pay", "Accepted 1,ResolvedRefs 1");
  await until(({ problemCount }) => problemCount === 0);

  // 250 ports with 20 pods each use the whole budget.
  const pod = (at: number) =>
    podJson({ namespace: "pay", name: `api-${at}`, labels: { name: "api" }, ips: [] });
  server.put(
    service(
      "pay",
      "api",
      Array.from({ length: 250 }, (_, at) => 80 + at),
    ),
  );
  for (let at = 0; at <= 20; at++) server.put(pod(at));
  await hasStatus("pay", "OverBudget 1,ResolvedRefs 1");
  expect(await until(() => true)).toMatchObject({ weights: "shop 1", problemCount: 1 });
  server.delete(pod(0));
  await hasStatus("pay", "Accepted 1,ResolvedRefs 1");
});
