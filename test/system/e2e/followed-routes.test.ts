import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fromJson } from "@bufbuild/protobuf";
import { connectBus } from "@ringwall/bus";
import { eventually } from "@ringwall/testkit";
import { WorkloadPolicySchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { BusOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { LiveFleet } from "../../../packages/operator/console/src/worker/live-fleet.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { pod, route, service } from "../../support/kubernetes/route-objects.ts";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 90_000;
const [STABLE, CANARY] = ["tcp/10.4.0.1:8080@80", "tcp/10.4.0.2:8080@80"];

let cluster: Cluster;
let plane: ControlPlane;

async function ringwall(...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await runAsAdmin(plane, args);
  return stdout + stderr;
}

async function apply(text: string): Promise<void> {
  const file = join(plane.directory, "documents.yaml");
  await writeFile(file, text);
  const { code, stderr } = await runAsAdmin(plane, ["apply", "-f", file, "--env", "prod"]);
  expect(code, stderr).toBe(0);
}

function until(pattern: RegExp, ...args: readonly string[]): Promise<string> {
  const read = () => ringwall(...args);
  return eventually(`${pattern}`, read, (text) => pattern.test(text), DEADLINE_MS);
}

/** Waits until a pod's policy has exactly these shares, each as a weight and its endpoints. */
async function hasShares(id: string, ...wanted: readonly string[]): Promise<void> {
  const read = async () => {
    const { code, stdout } = await runAsAdmin(plane, ["get", "policy", id, "--json"]);
    if (code !== 0) return "no policy";
    const { outboundRoutes } = fromJson(WorkloadPolicySchema, JSON.parse(stdout).policy);
    const shares = outboundRoutes
      .flatMap(({ splits }) => splits)
      .map(({ weight, endpoints }) => `${weight} ${endpoints.join(" ")}`);
    return shares.sort().join();
  };
  await eventually(
    `${id}: ${wanted}`,
    read,
    (found) => found === wanted.toSorted().join(),
    DEADLINE_MS,
  );
}

beforeAll(async () => {
  cluster = await startCluster();
  const { server } = cluster;
  server.forbidden.clear();
  server.gatewayVersions.set("TCPRoute", ["v1"]);
  for (const name of ["pay", "shop", "lab"]) server.put({ kind: "Namespace", metadata: { name } });
  server.put({ kind: "Node", metadata: { name: "node-1" } });
  server.put(pod("pay", "stable", "10.4.0.1"));
  server.put(pod("pay", "canary", "10.4.0.2"));
  server.put(pod("shop", "web", "10.4.1.1"));
  server.put(pod("lab", "web", "10.4.2.1"));
  server.put(service("api", "stable", "10.96.0.1"));
  server.put(service("canary", "canary", "10.96.0.2"));
  const environment = { ...cluster.environment, RINGWALL_GATEWAY_ROUTES: "on" };
  plane = await ControlPlane.start({ settings: { "control-plane": { environment } } });
  await plane.must(["workload", "admit", "node-1", "--node"]);
  await until(/lab_web.*pay_canary.*pay_stable.*shop_web/s, "get", "workloads");
  await apply("kind: Service\nname: sql\nentries: [tcp/5432]\n");
}, 180_000);

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

describe("followed TCPRoutes", { timeout: 240_000 }, () => {
  it("reach every pod's policy, the CLI and the console without any document", async () => {
    await using operator = new BusOperator(
      await connectBus({ ...plane.nats.access, name: "console" }),
    );
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const live = new LiveFleet(operator, () => undefined, stop.signal);
    live.start();
    const shown = () => live.configuration.value?.configuration.routes.length;
    await eventually("the console's configuration", shown, (count) => count === 0);
    await hasShares("shop_web");

    cluster.server.put(route("pay/api", { api: 99, canary: 1 }));
    await hasShares("shop_web", `1 ${CANARY}`, `99 ${STABLE}`);
    await eventually("the console's route", shown, (count) => count === 1);
    await until(/gateway routes following 1 route/, "status");
    await until(/TCPRoute pay\/api +all pods +pay\/api tcp\/80 +99%/, "get", "traffic-routes");
    const listed = JSON.parse(await ringwall("get", "traffic-routes", "--json"));
    expect(listed).toMatchObject({ routes: [], followedRoutes: [{ name: "service:api" }] });
    expect(await ringwall("explain", "route", "shop_web", "pay/api")).toContain("TCPRoute pay/api");

    cluster.server.put(route("pay/api", { api: 50, canary: 50 }));
    await hasShares("shop_web", `50 ${CANARY}`, `50 ${STABLE}`);
  });

  it("apply a consumer route to its namespace only, and show its problem", async () => {
    cluster.server.put(route("lab/api", { api: 3, canary: 1 }));
    await hasShares("lab_web", "1 ", `3 ${STABLE}`);
    await hasShares("shop_web", `50 ${CANARY}`, `50 ${STABLE}`);
    await until(/TCPRoute lab\/api: a share is refused: no\s+ReferenceGrant/, "status");
    await until(/! gateway routes +TCPRoute lab\/api/, "doctor");
    await until(/routes +a share is refused: pay\/api/, "status");
  });

  it("are not shown as current while they can't be read, and go with their objects", async () => {
    const { server } = cluster;
    server.forbidden.add("TCPRoute");
    server.closeWatches();
    await until(/gateway routes not followed.*lacks\s+list\s+and\s+watch/s, "status");
    for (const namespace of ["pay", "lab"]) server.delete(route(`${namespace}/api`, {}));
    server.forbidden.clear();
    await hasShares("lab_web");
    await until(/gateway routes following 0 routes/, "status");
  });
});
