import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";

const BASELINE = join(ROOT, "deploy/kubernetes/node-baseline.yaml");

function pod(namespace: string, name: string, ip: string, spec: object): object {
  return {
    kind: "Pod",
    metadata: { namespace, name, uid: name, labels: { app: name } },
    spec: { nodeName: "node-1", ...spec },
    status: { podIP: ip, conditions: [{ type: "Ready", status: "True" }] },
  };
}

const CLUSTER = {
  items: [
    pod("ringwall", "nats", "10.4.0.2", {}),
    pod("kube-system", "proxy", "10.30.0.1", { hostNetwork: true }),
    {
      kind: "Service",
      metadata: { namespace: "ringwall", name: "nats" },
      spec: { selector: { app: "nats" }, ports: [{ port: 4222, targetPort: 4222 }] },
    },
  ],
};

it("the node baseline keeps the path to NATS open, and commands treat pods as guests", async () => {
  await using plane = await ControlPlane.start({ workloads: ["node-1", "node-2"] });
  const ringwall = async (...args: readonly string[]): Promise<string> => {
    const { output } = await runAsAdmin(plane, ["--env", "prod", ...args]);
    return output;
  };
  const shows = (text: string, ...args: readonly string[]) =>
    expect.poll(() => ringwall(...args), { timeout: 60_000, interval: 250 }).toContain(text);
  const cluster = join(plane.directory, "cluster.json");
  await writeFile(cluster, JSON.stringify(CLUSTER));
  await ringwall("import", "kubernetes", "-f", cluster);
  await shows("node-1 has not joined as a node", "get", "workloads", "ringwall/nats");
  for (const node of ["node-1", "node-2"]) {
    await shows("--key", "get", "workloads", node);
    const [, key = ""] = /--key (\w+)/.exec(await ringwall("get", "workloads", node)) ?? [];
    await shows(`admitted ${node}`, "workload", "admit", node, "--node", "--key", key);
    await shows("10.30.0.", "get", "workloads", node);
  }
  await shows('"host": "node-1"', "get", "workloads", "ringwall/nats", "--json");

  const nodes = ["mode", "kubernetes.io/role/node=true", "enforced"];
  expect(await ringwall(...nodes)).toMatch(/cut nodes off from NATS.*node-baseline.yaml.*node-2/s);
  await ringwall("apply", "-f", BASELINE);
  const enforced = await ringwall(...nodes, "--expect", "2");
  expect(enforced).toContain("set enforced on 2 workloads");
  expect(enforced).not.toContain("NATS");
  for (const target of [
    "8472/udp",
    "4789/udp",
    "6081/udp",
    "179/tcp",
    "ip-4",
    "10256/tcp",
    "9345/tcp",
  ]) {
    expect(await ringwall("explain", "node-2", "node-1", target)).toMatch(/^ALLOWED/);
    expect(await ringwall("explain", "192.0.2.1", "node-1", target)).not.toMatch(/^ALLOWED/);
  }
  for (const target of ["53/udp", "53/tcp"]) {
    expect(await ringwall("explain", "ringwall/nats", "node-1", target)).toMatch(/^ALLOWED/);
  }

  const closed = await ringwall("mode", "ringwall/nats", "enforced", "--expect-closed", "1");
  expect(closed).toMatch(/reach a NATS server on 4222\/tcp:\s+node-2\n.*set enforced/s);
  expect(await ringwall("explain", "node-1", "ringwall/nats", "80/tcp")).toMatch(
    /^PASSES.*always reaches it/s,
  );
  await shows("on the network of node-1", "get", "workloads", "kube-system/proxy");

  await shows("as a guest of node-2", "workload", "admit", "vm", "--host", "node-2");
  expect(await ringwall("workload", "admit", "nested", "--host", "vm")).toContain(
    "can't be a host",
  );
  expect(await ringwall("get", "workloads")).toMatch(/^vm +node-2 /m);
  expect(await ringwall("quarantine", "vm", "--dry-run")).toContain("their own hosts still reach");
}, 180_000);
