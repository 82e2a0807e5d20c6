import { join } from "node:path";
import { api } from "@ringwall/bus/client";
import { describe, expect, it } from "vitest";
import { pod } from "../../support/kubernetes/route-objects.ts";
import { startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { onNode } from "../console/problems/agents.ts";
import { allow, apply, Fleet, startAgent, VAULTS } from "../console/problems/fleet.ts";

const WAIT = { timeout: 60_000, interval: 300 };

/** Returns a function that waits until `doctor` and `status --check` agree, for an admin and a monitor. */
async function healthOf(plane: ControlPlane) {
  const folder = join(plane.directory, "monitor");
  const keys = ["--keys", plane.nats.keysOf(""), "--out", folder];
  await plane.must(["operator", "add", "monitor", "--role", "monitor", ...keys]);
  const commands = [[], ["--nats-url", plane.nats.url, "--context", folder]].flatMap((role) => [
    [...role, "status", "--check"],
    [...role, "doctor"],
  ]);
  return async (code: 0 | 6, mention = "") => {
    const stdout = expect.stringContaining(mention);
    for (const command of commands)
      await expect.poll(() => plane.ringwall(command), WAIT).toMatchObject({ code, stdout });
  };
}

describe("doctor and status --check", { timeout: 180_000 }, () => {
  it("fail for each enforced host that may be open", { tags: "core" }, async () => {
    await using plane = await ControlPlane.start({ workloads: ["db-1"], hasRealHosts: true });
    const expectHealth = await healthOf(plane);
    await plane.must(["workload", "admit", "db-1", ...ADMITTED, "role=db"]);
    await plane.must(["workload", "admit", "watched", "role=db"]);
    await apply(plane, VAULTS);
    await expectHealth(0);

    await plane.must(["workload", "admit", "never-joined", "role=vault"]);
    await expectHealth(6, "never-joined: enforced, but no agent has installed");
    await plane.must(["workload", "admit", "never-joined", "--host", "watched"]);
    await expectHealth(6, "watched: offline, and its enforced guests");
    await plane.must(["workload", "deregister", "never-joined"]);

    await using fleet = new Fleet(plane);
    const host = await fleet.join("vault-1", "10.1.0.2", "role=vault");
    await expectHealth(0);
    await host[Symbol.asyncDispose]();
    await expectHealth(6, "vault-1");

    await plane.must(["workload", "admit", "db-1", "role=vault", "--replace"]);
    await expectHealth(6, "db-1: the agent only writes its rules to a file");
  });

  it("pass on a new installation, and fail for a route without an endpoint", async () => {
    await using plane = await ControlPlane.start();
    const expectHealth = await healthOf(plane);
    await expectHealth(0);
    await apply(plane, VAULTS);
    await using fleet = new Fleet(plane);
    await fleet.join("web-1", "10.1.0.1", "role=web");
    await apply(
      plane,
      { kind: "Inventory", name: "calls", selector: "role=web", outbounds: ["shop/api"] },
      {
        kind: "TrafficRoute",
        namespace: "shop",
        name: "api",
        sources: [{ role: "web" }],
        destinations: [{ service: "shop/api" }],
        split: [{ weight: 100, tags: { service: "shop/api" } }],
      },
    );
    await expectHealth(6, "shop/api");
  });

  it("pass beside enforced pods that do not run, and fail for one on a node without an agent", async () => {
    await using cluster = await startCluster();
    const { server, environment } = cluster;
    const put = (name: string, spec: object, status: object) =>
      server.put({ ...pod("pay", name, ""), spec, status });
    server.put({ kind: "Namespace", metadata: { name: "pay" } });
    for (const name of ["node-1", "node-2"]) server.put({ kind: "Node", metadata: { name } });
    put("unscheduled", {}, { phase: "Pending" });
    put("pulling", { nodeName: "node-1" }, { phase: "Pending" });
    put("on-new-node", { nodeName: "node-2" }, { phase: "Pending" });
    put("done", { nodeName: "node-2" }, { phase: "Succeeded", podIP: "10.4.1.1" });
    put(
      "on-host",
      { nodeName: "node-2", hostNetwork: true },
      { phase: "Running", podIP: "10.1.0.2" },
    );
    await using plane = await ControlPlane.start({
      settings: { "control-plane": { environment } },
    });
    const expectHealth = await healthOf(plane);
    await using fleet = new Fleet(plane);
    const scope = "kubernetes.io/namespace=pay";
    await startAgent(await fleet.admit("node-1", "--node"), "10.1.0.1", onNode());
    await apply(plane, { ...VAULTS, selector: scope }, { ...allow("pay", 80), scope });
    const mode = async () => {
      const { workloads } = await api(plane.bus).call("workload.list", {});
      return workloads.find(({ id }) => id === "pay_on-new-node")?.enforced;
    };
    await expect.poll(mode, WAIT).toBe(true);
    await expectHealth(0);

    put("on-new-node", { nodeName: "node-2" }, { phase: "Running", podIP: "10.4.1.2" });
    await expectHealth(6, "pay_on-new-node: enforced, but no agent");
  });
});
