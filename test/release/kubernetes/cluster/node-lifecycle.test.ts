import type { V1Node } from "@kubernetes/client-node";
import { readFleet } from "@ringwall/client";
import { afterAll, describe, expect, it } from "vitest";
import {
  agentOf,
  apply,
  kubectl,
  list,
  namespace,
  networkPolicy,
  removeNamespaces,
} from "./harness/kubectl.ts";
import { addNode, CONTROLS_MACHINES, cluster, removeNode } from "./harness/machines.ts";
import {
  type Pod,
  podObject,
  readyPods,
  received,
  senderCommand,
  startPods,
} from "./harness/pods.ts";
import { Admin, converge, ringwall } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";

const NAMESPACE = "node-lifecycle";
const TAINT = "ringwall.io/agent-not-ready";
const SENDER = { namespace: NAMESPACE, name: "sender" };

/** Waits until the registry has all of these workloads, or none of them. */
async function expectRegistered(isRegistered: boolean, ...ids: readonly string[]): Promise<void> {
  await using admin = await Admin.connect();
  await retry(async () => {
    const { records } = await readFleet(admin);
    expect(ids.filter((id) => records.has(id))).toEqual(isRegistered ? ids : []);
  }, 500);
}

function expectNoTaint(): Promise<void> {
  return retry(async () => {
    const nodes = await list<V1Node>("nodes", "--field-selector", "metadata.name=node3");
    expect(nodes.map(({ spec }) => spec?.taints ?? [])).toEqual([[]]);
  }, 500);
}

// The tests are the stages of one node's life, in order.
describe.runIf(CONTROLS_MACHINES)("a third node", () => {
  /** Accepts everything, but the sender's egress policy denies it. */
  let denied: Pod;

  afterAll(async () => {
    await cluster("destroy", "node3");
    await kubectl("delete", "node", "node3", "--ignore-not-found");
    await removeNamespaces(NAMESPACE);
  });

  it("runs its first pod only once it enforces that pod's policy", async () => {
    await apply([
      ...namespace(NAMESPACE),
      networkPolicy(NAMESPACE, "sender", {
        podSelector: { matchLabels: { app: "sender" } },
        policyTypes: ["Egress"],
        egress: [{ to: [{ podSelector: { matchLabels: { app: "witness" } } }] }],
      }),
    ]);
    const pods = await startPods([
      { namespace: NAMESPACE, name: "denied", node: "node1" },
      { namespace: NAMESPACE, name: "witness", node: "node1" },
    ]);
    [denied] = pods;
    await converge({ pods, policies: [`${NAMESPACE}.sender`] });
    const targets = pods.flatMap((pod) =>
      pod.addresses.map((address) => ({ address, port: 8080 })),
    );
    const spec = { nodeSelector: { "kubernetes.io/hostname": "node3" } };
    await apply([
      podObject({ ...SENDER, node: "", spec, container: { command: senderCommand(targets) } }),
    ]);

    await addNode(3, TAINT);
    await readyPods([SENDER]);
    await retry(async () => expect(await received(pods[1])).toEqual(["sender"]));
    expect(await received(denied)).toEqual([]);
  });

  it("joins again, and is never open, when its Node is recreated under the running agent", async () => {
    const agent = await agentOf("node3");
    const { spec } = JSON.parse(await kubectl("get", "node", "node3", "-o", "json"));
    await kubectl("delete", "node", "node3");
    await expectRegistered(false, "node3", `${NAMESPACE}_sender`);
    const taints = [{ key: TAINT, effect: "NoSchedule" }];
    const metadata = { name: "node3", labels: { "kubernetes.io/hostname": "node3" } };
    await apply([{ apiVersion: "v1", kind: "Node", metadata, spec: { ...spec, taints } }]);
    await cluster("restart", "node3", "kubelet");
    await expectRegistered(true, "node3", `${NAMESPACE}_sender`);
    await expectNoTaint();
    await converge();
    expect((await agentOf("node3")).metadata?.uid).toBe(agent.metadata?.uid);
    expect(await received(denied)).toEqual([]);
  });

  it("leaves the registry after a scale-down, so that --wait succeeds", async () => {
    const agent = await agentOf("node3");
    await removeNode(3);
    await expectRegistered(false, "node3", `ringwall_${agent.metadata?.name}`);
    await ringwall("quarantine", denied.id, "--wait", "120");
    await ringwall("quarantine", "--release", denied.id, "--wait", "120");
    await converge();
  });
});
