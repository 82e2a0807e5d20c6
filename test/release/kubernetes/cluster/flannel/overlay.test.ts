import { copyFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../../../support/plane/paths.ts";
import {
  apply,
  kubectl,
  namespace,
  networkPolicy,
  remove,
  removeNamespaces,
} from "../harness/kubectl.ts";
import { addNode, cluster, onMachine, removeNode } from "../harness/machines.ts";
import { startPods } from "../harness/pods.ts";
import { assertProbes, tcp } from "../harness/prober.ts";
import { converge, doctor, ringwall } from "../harness/ringwall.ts";
import { retry, runDocumented, workDirectory } from "../harness/shell.ts";

const NODE_NETWORKS = [
  { ipBlock: { cidr: "10.200.0.0/24" } },
  { ipBlock: { cidr: "fd00:200::/64" } },
];

const connects = (machine, address, port) =>
  onMachine(machine, 'timeout 3 bash -c ": </dev/tcp/$1/$2"', address, String(port)).then(
    () => true,
    () => false,
  );

/** Returns the id of the agent's process, as the node sees it. A quarantined kubelet reports no restart. */
async function agentProcess(node) {
  const script = `cd /run/containerd/io.containerd.runtime.v2.task/k8s.io
    found=$(grep -l 'cri.container-name": *"agent"' */config.json) && cat "$(dirname "$found")/init.pid"`;
  return Number(await onMachine(node, script));
}

describe("on an overlay", { timeout: 600_000 }, () => {
  /** `home` runs the control plane, and `away` reaches it through the tunnel. */
  const [home, away, tunnel] = ["node1", "node2", "10.244.2.0"];

  it("explain and doctor know that a node calls from its tunnel address", async () => {
    const own = networkPolicy("ringwall", "own", {
      podSelector: {},
      ingress: [{ from: [{ podSelector: {} }, ...NODE_NETWORKS] }],
    });
    await apply([own]);
    onTestFinished(async () => {
      await remove([own]);
      await converge({ namespaces: ["ringwall"] });
    });
    const address = await kubectl(
      "get",
      "pod",
      "-n",
      "ringwall",
      "nats-0",
      "-o",
      "jsonpath={.status.podIP}",
    );
    // The fleet cannot converge, because the policy also ends the connection of that node's agent.
    await retry(async () => expect(await connects(away, address, 4222)).toBe(false));
    const question = [away, "ringwall_nats-0", "4222/tcp", "--expect-verdict", "denied"];
    expect(await retry(() => ringwall("explain", ...question))).toContain(tunnel);
    expect((await doctor())["access to NATS"]).toMatch(
      `warn: denied for ${away} (from ${tunnel}) by cluster:k8s.ringwall.own`,
    );
  });

  it("explain and doctor report kube-proxy's --masquerade-all", async () => {
    const setFlags = async (flags) => {
      await onMachine(away, 'echo "$1" >/run/proxy-flags', flags);
      await cluster("restart", away, "kube-proxy");
    };
    const metadata = { namespace: "masqueraded", name: "api" };
    await apply([
      ...namespace("masqueraded"),
      {
        apiVersion: "v1",
        kind: "Service",
        metadata,
        spec: { selector: { app: "api" }, ports: [{ port: 8080 }] },
      },
      networkPolicy("masqueraded", "api", {
        podSelector: { matchLabels: { app: "api" } },
        ingress: [{ from: [{ podSelector: {} }] }],
      }),
    ]);
    onTestFinished(async () => {
      await setFlags("");
      await removeNamespaces("masqueraded");
      await retry(async () => expect(await doctor()).not.toHaveProperty("kube-proxy"), 1000);
    }, 300_000);
    const pods = await startPods([
      { ...metadata, node: home },
      { ...metadata, name: "web", node: away },
    ]);
    const [api, web] = pods;
    await converge({ pods, policies: ["masqueraded.api"] });
    const service = await kubectl(
      "get",
      "service",
      "-n",
      "masqueraded",
      "api",
      "-o",
      "jsonpath={.spec.clusterIP}",
    );
    await retry(() => assertProbes(web, tcp([service], 8080, true)));
    await setFlags("--masquerade-all");
    await retry(
      async () =>
        expect((await doctor())["kube-proxy"]).toBe(`fail: --masquerade-all is set on ${away}`),
      1000,
    );
    await retry(() =>
      assertProbes(web, [...tcp([service], 8080, false), ...tcp(api.addresses, 8080, true)]),
    );
    for (const to of [service, "api.masqueraded.svc.cluster.local"]) {
      const explained = JSON.parse(await ringwall("explain", web.id, to, "8080/tcp", "--json"));
      expect(explained).toMatchObject({ allowed: false, gaps: [{ kind: "masquerade" }] });
    }
  });

  describe("with nodes that the guide has enforced", () => {
    beforeAll(async () => {
      await copyFile(
        join(ROOT, "deploy/kubernetes/node-baseline.yaml"),
        join(workDirectory(), "node-baseline.yaml"),
      );
      await runDocumented("nodes");
      await runDocumented("nodes", 1);
      await converge();
    });

    it("a quarantined node keeps its way to NATS and no other, and gets its release", async () => {
      const address = await kubectl(
        "get",
        "pod",
        "-n",
        "ringwall",
        "nats-0",
        "-o",
        "jsonpath={.status.podIP}",
      );
      expect(await connects(away, address, 8222)).toBe(true);
      await ringwall("quarantine", away, "--override", "incident 42", "--wait", "120");
      try {
        expect(await connects(away, address, 8222)).toBe(false);
        expect(await connects(away, address, 4222)).toBe(true);
        // The peer's rules hold by themselves, also against an inner source that nobody denies.
        const count = async () =>
          Number(await onMachine(home, "cat /sys/class/net/flannel.1/statistics/rx_packets"));
        const send = (from, to) => `perl -MIO::Socket::INET -e '
          $s = IO::Socket::INET->new(Proto => "udp", PeerAddr => "10.200.0.1${home.at(-1)}:8472") or die;
          $s->send(pack("H*", "0800000000000100" . "02000000040${home.at(-1)}0200000004090800" .
            "450000280000400040060000" . "0af409090af40808") . pack("nn", ${from}, ${to}) . "\\0" x 16) for 1..100'`;
        const arriving = async (from, to) => {
          const before = await count();
          const pid = await agentProcess(away);
          // An agent's guard would drop the packets, so the agent must be gone, and not be restarted.
          await onMachine(
            away,
            `kubelet=$(cat /run/kubelet.pid); kill -STOP $kubelet; trap 'kill -CONT $kubelet' EXIT
            kill -KILL ${pid}; while nft list tables | grep -q ringwall_guard; do sleep 0.1; done
            nft delete table inet ringwall; ${send(from, to)}`,
          );
          const arrived = (await count()) - before;
          await retry(async () => {
            expect(await agentProcess(away)).not.toBe(pid);
            await onMachine(away, "nft list table inet ringwall");
          });
          return arrived;
        };
        expect(await arriving(4222, 8080)).toBeLessThan(100);
        expect(await arriving(40_000, 4222)).toBeGreaterThanOrEqual(100);
        // The release must also arrive over a new connection.
        await onMachine(away, `kill ${await agentProcess(away)}`);
      } finally {
        await ringwall("quarantine", away, "--release", "--wait", "120");
      }
      expect(await connects(away, address, 8222)).toBe(true);
    });

    it("doctor names a node that cannot join, and the guide's rule lets it in", async () => {
      expect(await doctor()).not.toHaveProperty("new nodes");
      await ringwall("delete", "ruleset", "kubernetes-new-nodes", "--wait", "120");
      await addNode(3);
      onTestFinished(() => removeNode(3), 300_000);
      try {
        // Doctor repeats no request, and says so if it could not read the nodes.
        const found = await retry(async () => {
          const checks = await doctor();
          expect(checks).not.toHaveProperty("Kubernetes nodes");
          return checks;
        });
        expect(found, JSON.stringify(found)).toMatchObject({
          "new nodes": expect.stringMatching(/^warn: cannot join: .* node1, node2$/),
          nodes: expect.stringMatching(/^fail: no agent has joined from node3/),
        });
      } finally {
        // Later tests add nodes too.
        await ringwall("apply", "-f", join(workDirectory(), "new-nodes.yaml"));
      }
      await retry(
        async () => expect((await doctor()).nodes).toBe("ok: 3 nodes with an agent"),
        1000,
      );
    });
  });

  it("Windows and Fargate nodes get no agent, and their pods are reported", async () => {
    const labels = {
      windows: { "kubernetes.io/os": "windows" },
      fargate: { "kubernetes.io/os": "linux", "eks.amazonaws.com/compute-type": "fargate" },
      linux: { "kubernetes.io/os": "linux" },
    };
    const nodes = Object.keys(labels).map((name) => ({
      apiVersion: "v1",
      kind: "Node",
      metadata: { name, labels: labels[name] },
    }));
    const spec = {
      nodeName: "windows",
      terminationGracePeriodSeconds: 0,
      containers: [{ name: "c", image: "none" }],
    };
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { namespace: "default", name: "open" },
      spec,
    };
    await apply([...nodes, pod]);
    onTestFinished(async () => {
      await remove([pod, ...nodes]);
      await kubectl(
        "delete",
        "pods",
        "-n",
        "ringwall",
        "--field-selector",
        "spec.nodeName=linux",
        "--force",
      );
    });
    await retry(async () => {
      const agents = await kubectl(
        "get",
        "pods",
        "-n",
        "ringwall",
        "-o",
        "jsonpath={..matchFields[*].values[*]}",
      );
      // One pod is the agent, and the other installs the boot gate.
      expect(agents.split(" ").filter((name) => name in labels)).toEqual(["linux", "linux"]);
      expect(await doctor()).toMatchObject({
        nodes: expect.stringMatching(/^fail: no agent has joined from linux,/),
        "nodes left out": "warn: fargate, windows, with 1 unprotected pod: default_open",
      });
    });
  });
});
