import type { V1Pod } from "@kubernetes/client-node";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  agentOf,
  apply,
  kubectl,
  list,
  namespace,
  networkPolicy,
  removeNamespaces,
} from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, cluster, onMachine } from "./harness/machines.ts";
import { IDLE_COMMAND, type Pod, received, senderCommand, startPods } from "./harness/pods.ts";
import { converge, doctor, ringwall } from "./harness/ringwall.ts";
import { retry, run } from "./harness/shell.ts";

const NAMESPACE = "boot-gate";
const EXEMPT = { namespace: "kube-system", name: "boot-gate" };
const GATED = /^ok: held by the boot gate on \d+ nodes$/;
const FIND_GATE =
  "find /etc/cni /opt/cni /var/lib/ringwall -name '*ringwall-gate*' -o -name boot-gate";

function expectDoctor(result: RegExp): Promise<void> {
  return retry(async () => expect((await doctor())["pods at boot"]).toMatch(result), 1000);
}

async function setGate(isOn: boolean): Promise<void> {
  const upgrade = `helm upgrade ringwall "$CHART" -n ringwall --reuse-values --set agent.bootGate=${isOn}`;
  await run("bash", ["-ec", `${upgrade}; kubectl -n ringwall rollout status daemonset/agent`]);
}

/** Returns the id of each pod's first container by the pod's name, or "" while it is not ready. */
async function containersOn(node: string): Promise<Map<string, string>> {
  const pods = await list<V1Pod>("pods", "-A", "--field-selector", `spec.nodeName=${node}`);
  return new Map(
    pods.map(({ metadata, status }) => {
      const [first] = status?.containerStatuses ?? [];
      return [
        `${metadata?.namespace}/${metadata?.name}`,
        (first?.ready && first.containerID) || "",
      ];
    }),
  );
}

/** Opens port 22 on a node that has just booted. The next power cut closes it. */
async function startSsh(node: string): Promise<void> {
  const server = `require("net").createServer((s) => s.on("error", () => {}).end("SSH\\n")).listen(22)`;
  await onMachine(node, 'setsid "$1" --eval "$2" >/dev/null 2>&1 &', process.execPath, server);
  await retry(() => expectSsh(node));
}

async function expectSsh(node: string): Promise<void> {
  const address = `10.200.0.1${node.at(-1)}`;
  expect(await onMachine("outside", `timeout 30 head -1 </dev/tcp/${address}/22`)).toBe("SSH\n");
}

describe.runIf(CONTROLS_MACHINES)("the boot gate (own cluster only)", { timeout: 600_000 }, () => {
  /** The node whose power is cut. */
  let node: string;
  /** Accepts everything, on the other node. */
  let witness: Pod;

  beforeAll(async () => {
    // The control plane recovers sooner if NATS keeps running.
    const natsNode = await kubectl(
      "get",
      "pod/nats-0",
      "-nringwall",
      "-ojsonpath={.spec.nodeName}",
    );
    node = natsNode === "node2" ? "node1" : "node2";
    await apply([
      ...namespace(NAMESPACE),
      networkPolicy(NAMESPACE, "isolated", {
        podSelector: { matchLabels: { app: "isolated" } },
        policyTypes: ["Egress"],
      }),
    ]);
    const other = node === "node1" ? "node2" : "node1";
    [witness] = await startPods([{ namespace: NAMESPACE, name: "witness", node: other }]);
    await converge({ pods: [witness], policies: [`${NAMESPACE}.isolated`] });
  });

  afterAll(() => removeNamespaces(NAMESPACE));

  it("no packet of an isolated pod leaves after a power cut, and every pod starts again", {
    tags: "core",
  }, async () => {
    const command = senderCommand(witness.addresses.map((address) => ({ address, port: 8080 })));
    await startPods([{ namespace: NAMESPACE, name: "isolated", node, container: { command } }]);
    await expectDoctor(GATED);
    const before = await containersOn(node);
    const agent = await agentOf(node);
    // Without its state directory, the agent cannot start, so the pods surely come first.
    await onMachine(node, "mv /var/lib/ringwall{,.aside}; touch /var/lib/ringwall");
    try {
      await cluster("stop", node);
      await cluster("up");
      await retry(async () => {
        const selector = "involvedObject.name=isolated";
        const events = await kubectl(
          "get",
          "events",
          "-n",
          NAMESPACE,
          "--field-selector",
          selector,
        );
        expect(events).toContain("Ringwall has not loaded this node's rules yet");
      }, 1000);
      expect(await onMachine(node, "nft list tables")).not.toContain("ringwall");
      await startSsh(node);
      // An exempt pod gets a network meanwhile.
      const container = { command: IDLE_COMMAND };
      await apply([{ apiVersion: "v1", kind: "ServiceAccount", metadata: EXEMPT }]);
      await startPods([{ ...EXEMPT, node, container, spec: { serviceAccountName: EXEMPT.name } }]);
    } finally {
      await kubectl("delete", "pod,sa", EXEMPT.name, "-n", EXEMPT.namespace, "--ignore-not-found");
      await onMachine(node, "rm /var/lib/ringwall; mv /var/lib/ringwall{.aside,}");
      // Deleting the pod avoids the kubelet's growing delay between attempts.
      await kubectl("delete", "pod", "-n", "ringwall", agent.metadata?.name ?? "");
    }
    let lostLogins = 0;
    await retry(async () => {
      await expectSsh(node).catch(() => (lostLogins += 1));
      const waiting = [...(await containersOn(node))].filter(
        ([pod, id]) => before.get(pod) && (id === "" || id === before.get(pod)),
      );
      expect(waiting).toEqual([]);
    }, 1000);
    expect(lostLogins).toBe(0);
    await retry(converge);
    // This pod starts after the isolated one, and shows that the witness would have heard it.
    await startPods([{ namespace: NAMESPACE, name: "free", node, container: { command } }]);
    await retry(async () => expect(await received(witness)).toContain("free"));
    expect(await received(witness)).toEqual(["free"]);
    await expectDoctor(GATED);
    await retry(() => ringwall("status", "--check"), 1000);
  });

  it("agent.bootGate=false removes it, and true brings it back", async () => {
    const container = { command: IDLE_COMMAND };
    await setGate(false);
    try {
      await expectDoctor(/^warn: open after a reboot of node1, node2.*: the boot gate is off$/);
      await retry(() => ringwall("status", "--check"), 1000);
      await startPods([{ namespace: NAMESPACE, name: "first", node, container }]);
      expect(await onMachine(node, FIND_GATE)).toBe("");
      // The runtime has forgotten the plugin.
      await startPods([{ namespace: NAMESPACE, name: "second", node, container }]);
    } finally {
      await setGate(true);
    }
    await expectDoctor(GATED);
    await retry(converge);
  });
});
