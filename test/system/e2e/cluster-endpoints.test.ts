import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 90_000;
const NODES = ["node-1", "node-2"];

const ROUTE = `kind: TrafficRoute
namespace: pay
name: migration
clusterIP: true
sources: [{ app: web }]
destinations: [{ service: pay/legacy }]
split:
  - { weight: 99, tags: { service: pay/legacy } }
  - { weight: 1, tags: { service: pay/db } }
`;

const pod = (name: string, app: string, nodeName: string, last: number, metadata = {}) => ({
  kind: "Pod",
  metadata: { namespace: "pay", name, uid: name, labels: { app }, ...metadata },
  spec: { nodeName },
  status: { podIP: `10.244.0.${last}`, conditions: [{ type: "Ready", status: "True" }] },
});
const service = (name: string, clusterIP: string, spec = {}) => ({
  kind: "Service",
  metadata: { namespace: "pay", name },
  spec: { clusterIP, ports: [{ port: 80, targetPort: 5432 }], ...spec },
});
const SLICE = {
  kind: "EndpointSlice",
  metadata: { namespace: "pay", name: "old", labels: { "kubernetes.io/service-name": "legacy" } },
  addressType: "IPv4",
  ports: [{ name: "", port: 5432 }],
  endpoints: [{ addresses: ["10.9.0.7"] }, { addresses: ["10.96.0.2"] }],
};

it("a route follows hand-written slices, near endpoints and terminating pods", {
  timeout: 300_000,
}, async () => {
  await using cluster = await startCluster();
  const { server, environment } = cluster;
  server.forbidden.clear();
  server.forbidden.add("EndpointSlice");
  const near = { selector: { app: "db" }, trafficDistribution: "PreferSameNode" };
  for (const object of [
    { kind: "Namespace", metadata: { name: "pay" } },
    ...NODES.map((name) => ({ kind: "Node", metadata: { name } })),
    ...[service("legacy", "10.96.0.1"), service("db", "10.96.0.2", near), SLICE],
    ...[pod("web", "web", "node-1", 1), pod("a", "db", "node-1", 2), pod("b", "db", "node-2", 3)],
  ])
    server.put(object);
  await using plane = await ControlPlane.start({ settings: { "control-plane": { environment } } });
  const until = (pattern: RegExp, ...args: string[]) => {
    const run = async () => {
      const { stdout, stderr } = await runAsAdmin(plane, args);
      return (stdout + stderr).replace(/\s+/g, " ");
    };
    return eventually(`${pattern}`, run, (found) => pattern.test(found), DEADLINE_MS);
  };
  const rendered = (pattern: RegExp) => until(pattern, "get", "policy", "pay_web", "--json");
  const explained = (pattern: RegExp) =>
    until(pattern, "explain", "route", "pay_web", "pay/legacy");
  for (const id of NODES) await plane.must(["workload", "admit", id, "--node"]);
  const file = join(plane.directory, "route.yaml");
  await writeFile(file, ROUTE);
  const preview = (pattern: RegExp) => until(pattern, "apply", "-f", file, "--dry-run");

  const unread = /EndpointSlices of pay\/legacy are not read/;
  await until(unread, "get", "endpoints");
  expect(await preview(unread)).toContain("calls to tcp/80 stay with kube-proxy");
  server.forbidden.clear();
  await until(/slice\/old 10\.9\.0\.7 80:5432\/tcp 1024 healthy/, "get", "endpoints", "pay/legacy");
  expect(await preview(/99 %/)).not.toContain("no endpoint");
  await plane.must(["apply", "-f", file]);
  expect(await explained(/slice\/old 99 %/)).toMatch(/pay_a 1 %.*near the caller.*at a ClusterIP/);
  const policy = await rendered(/10\.9\.0\.7:5432@80/);
  expect(policy).toContain("10.244.0.2:5432@80");
  expect(policy).not.toMatch(/10\.244\.0\.3|10\.96\.0\.2/);

  const deleting = { deletionTimestamp: "2026-01-01T00:00:00Z" };
  server.put(pod("a", "db", "node-1", 2, deleting));
  expect(await rendered(/10\.244\.0\.3:5432@80/)).not.toContain("10.244.0.2:");
  server.put(pod("b", "db", "node-2", 3, deleting));
  await rendered(/10\.244\.0\.2:5432@80.*10\.244\.0\.3:5432@80/);
  await explained(/pay_a 0\.5 %, pay_b 0\.5 %/);

  server.forbidden.add("EndpointSlice");
  server.closeWatches();
  for (const command of ["status", "doctor"])
    await until(/EndpointSlices not read: pay\/legacy/, command);
});
