import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import {
  GATEWAY_GROUP as GROUP,
  pod,
  route,
  service,
} from "../../support/kubernetes/route-objects.ts";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

let cluster: Cluster;
let plane: ControlPlane;

async function preview(objects: readonly object[], ...args: readonly string[]) {
  const file = join(plane.directory, "route.yaml");
  await writeFile(file, objects.map((object) => JSON.stringify(object)).join("\n---\n"));
  const { code, output } = await runAsAdmin(plane, ["apply", "-f", file, "--dry-run", ...args]);
  return { code, text: output.replace(/\s+/g, " ") };
}

async function startPlane(gatewayRoutes: "on" | "off", shown: RegExp): Promise<void> {
  await plane?.[Symbol.asyncDispose]();
  const environment = { ...cluster.environment, RINGWALL_GATEWAY_ROUTES: gatewayRoutes };
  plane = await ControlPlane.start({ settings: { "control-plane": { environment } } });
  await plane.must(["workload", "admit", "node-1", "--node"]);
  const read = async () =>
    (await runAsAdmin(plane, ["explain", "route", "shop_web", "pay/api"])).output +
    (await runAsAdmin(plane, ["status"])).output;
  await eventually(`${shown}`, read, (text) => shown.test(text), 90_000);
}

beforeAll(async () => {
  cluster = await startCluster();
  const { server } = cluster;
  server.forbidden.clear();
  server.gatewayVersions.set("TCPRoute", ["v1"]);
  for (const name of ["pay", "shop"]) server.put({ kind: "Namespace", metadata: { name } });
  server.put({ kind: "Node", metadata: { name: "node-1" } });
  server.put(pod("pay", "api", "10.4.0.1"));
  server.put(pod("pay", "canary", "10.4.0.2"));
  server.put(pod("shop", "web", "10.4.1.1"));
  server.put(service("api", "api", "10.96.0.1"));
  server.put(service("canary", "canary", "10.96.0.2"));
  const live = route("pay/z", { api: 99, canary: 1 });
  server.put({
    ...live,
    metadata: { ...live.metadata, creationTimestamp: "2026-01-01T00:00:00Z" },
  });
  await startPlane("on", /pay_canary 1 %.*following 1 route/s);
}, 180_000);

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

describe("a preview of TCPRoutes", { timeout: 120_000 }, () => {
  it("shows the calls that a new weight moves, and changes nothing", async () => {
    for (let round = 0; round < 2; round++) {
      const { code, text } = await preview([route("pay/z", { api: 50, canary: 50 })]);
      expect(code, text).toBe(0);
      expect(text).toContain("~ TCPRoute pay/z");
      expect(text).toMatch(/to pay\/api.*99 %.*canary 1 % →.*50 %.*canary 50 %/);
    }
  });

  it("keeps an edited route's age, so that a new one loses the tie", async () => {
    const { text } = await preview([route("pay/a", { canary: 1 }), route("pay/z", { api: 1 })]);
    expect(text).toContain("TCPRoute pay/a: not accepted: TCPRoute pay/z goes first");
    expect(text).toMatch(/→ \S*api 100 %/);
  });

  it("counts a ReferenceGrant of the same edit", async () => {
    const consumer = route("shop/api", { canary: 1 });
    const refused = await preview([consumer]);
    expect(refused.text).toContain("TCPRoute shop/api: a share is refused");
    const spec = {
      from: [{ group: GROUP, kind: "TCPRoute", namespace: "shop" }],
      to: [{ group: "", kind: "Service" }],
    };
    const metadata = { namespace: "pay", name: "shop" };
    const grant = { apiVersion: `${GROUP}/v1`, kind: "ReferenceGrant", metadata, spec };
    const { text } = await preview([consumer, grant]);
    expect(text).not.toContain("refused");
    expect(text).toMatch(/web.* to pay\/api.*→ \S*canary 100 %/);
  });

  it("says that a route for a Gateway is ignored", async () => {
    const { text } = await preview([
      route("pay/edge", { api: 1 }, { group: GROUP, kind: "Gateway" }),
    ]);
    expect(text).toContain("TCPRoute pay/edge: ignored: no parent is a Service");
    expect(text).not.toContain("moves");
  });

  it("shows a deletion, and refuses that of an unknown route", async () => {
    const remove = (name: string) => runAsAdmin(plane, ["delete", "tcproute", name, "--dry-run"]);
    const { code, output } = await remove("pay/z");
    expect(code, output).toBe(0);
    expect(output).toMatch(/- TCPRoute pay\/z.*moves 1/s);
    expect((await remove("pay/y")).output).toContain("the cluster has no TCPRoute pay/y");
  });

  it("fails if the registrar follows no routes", async () => {
    await startPlane("off", /pay_api/);
    const { code, text } = await preview([route("pay/z", { api: 1 })]);
    expect(code).not.toBe(0);
    expect(text).toContain("Ringwall does not follow a cluster's routes");
    const beside = await preview([
      route("pay/z", { api: 1 }),
      { kind: "Service", name: "s", ports: [1] },
    ]);
    expect(beside.code, beside.text).toBe(code);
  });
});
