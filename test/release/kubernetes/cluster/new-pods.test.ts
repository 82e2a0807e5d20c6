import { afterAll, beforeAll, expect, it } from "vitest";
import {
  agentOf,
  apply,
  kubectl,
  namespace,
  networkPolicy,
  removeNamespaces,
  twoNodes,
} from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, cluster, saveAddressPosition } from "./harness/machines.ts";
import { IDLE_COMMAND, type Pod, received, senderCommand, startPods } from "./harness/pods.ts";
import { assertProbes } from "./harness/prober.ts";
import { converge } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";

const NAMESPACE = "new-pods";
/** How many senders the three tests start in all. Use 200 for a thorough run. */
const TOTAL = Number(process.env.RINGWALL_TEST_PODS ?? 12);
const BATCH_SIZE = Math.min(Math.ceil(TOTAL / 3), 10);
const BATCHES = Array.from({ length: Math.ceil(TOTAL / 3 / BATCH_SIZE) }, (_, index) => index + 1);
/** The listener on the node uses ports that a node is unlikely to need. */
const NODE_PORT_OFFSET = 20_000;

let node: string;
/** The only destination that both ends allow. */
let witness: Pod;
/** Accepts everything, but the senders' egress policy denies it. */
let open: Pod;
/** The senders' egress policy allows it, but its ingress policy denies them. */
let guarded: Pod;
/** Listens on the senders' own node, which their egress policy denies. */
let onNode: Pod;

beforeAll(async () => {
  const [first, second] = await twoNodes();
  node = first;
  const allowed = {
    matchExpressions: [{ key: "app", operator: "In", values: ["witness", "guarded"] }],
  };
  await apply([
    ...namespace(NAMESPACE),
    networkPolicy(NAMESPACE, "senders", {
      podSelector: { matchLabels: { app: "sender" } },
      policyTypes: ["Egress"],
      egress: [{ to: [{ podSelector: allowed }] }],
    }),
    networkPolicy(NAMESPACE, "guarded", {
      podSelector: { matchLabels: { app: "guarded" } },
      ingress: [{ from: [{ podSelector: { matchLabels: { app: "witness" } } }] }],
    }),
  ]);
  [witness, open, guarded, onNode] = await startPods([
    { namespace: NAMESPACE, name: "witness", node: second },
    { namespace: NAMESPACE, name: "open", node: second },
    { namespace: NAMESPACE, name: "guarded", node },
    {
      namespace: NAMESPACE,
      name: "on-node",
      node,
      spec: { hostNetwork: true },
      container: {
        env: [{ name: "PORT_OFFSET", value: String(NODE_PORT_OFFSET) }],
        readinessProbe: { tcpSocket: { port: 8081 + NODE_PORT_OFFSET }, periodSeconds: 1 },
      },
    },
  ]);
  await converge({
    pods: [witness, open, guarded],
    policies: [`${NAMESPACE}.senders`, `${NAMESPACE}.guarded`],
  });
  // An empty log means something only if these pods can be reached at all.
  const probes = targets(open, guarded, onNode).map((target) => ({
    ...target,
    protocol: "udp" as const,
    isAllowed: true,
  }));
  await assertProbes(witness, probes);
});

afterAll(() => removeNamespaces(NAMESPACE));

function targets(...pods: readonly Pod[]): { address: string; port: number }[] {
  return pods.flatMap((pod) =>
    pod.addresses.map((address) => ({
      address,
      port: pod === onNode ? 8080 + NODE_PORT_OFFSET : 8080,
    })),
  );
}

function startBatch(prefix: string, app: string, command: string[]): Promise<Pod[]> {
  const batch = Array.from({ length: BATCH_SIZE }, (_, index) => ({
    namespace: NAMESPACE,
    name: `${prefix}-${index}`,
    node,
    labels: { app },
    container: { command },
  }));
  return startPods(batch);
}

function startSenders(prefix: string): Promise<Pod[]> {
  return startBatch(prefix, "sender", senderCommand(targets(open, onNode, guarded, witness)));
}

function deleteBatch(app: string): Promise<string> {
  return kubectl("delete", "pods", "-n", NAMESPACE, "-l", `app=${app}`);
}

/** Waits until every sender has reached the witness, deletes them, and checks the other logs. */
async function expectOnlyAllowedTraffic(senders: readonly Pod[]): Promise<void> {
  const names = senders.map(({ name }) => name);
  await retry(
    async () => expect(await received(witness)).toEqual(expect.arrayContaining(names)),
    1000,
  );
  await deleteBatch("sender");
  for (const pod of [open, onNode, guarded]) expect(await received(pod), pod.name).toEqual([]);
}

it.each(BATCHES)(
  "new pods get nothing through that is denied (batch %i)",
  { tags: "core" },
  async (batch) => {
    await expectOnlyAllowedTraffic(await startSenders(`fresh-${batch}`));
  },
);

it.runIf(CONTROLS_MACHINES).each(BATCHES)(
  "a reused address does not keep its former holder's rules (batch %i, own cluster only)",
  { tags: "core" },
  async (batch) => {
    const reuseAddresses = await saveAddressPosition(node);
    const former = await startBatch(`former-${batch}`, "unrestricted", IDLE_COMMAND);
    await converge({ pods: former });
    await deleteBatch("unrestricted");
    await reuseAddresses();
    const senders = await startSenders(`reused-${batch}`);
    const addressesOf = (pods: readonly Pod[]) => pods.flatMap(({ addresses }) => addresses).sort();
    expect(addressesOf(senders)).toEqual(addressesOf(former));
    await expectOnlyAllowedTraffic(senders);
  },
);

it.runIf(CONTROLS_MACHINES).each(BATCHES)(
  "pods that start while the agent is down stay closed until it is back (batch %i, own cluster only)",
  { tags: "core" },
  async (batch) => {
    const agent = await agentOf(node);
    const id =
      agent.status?.containerStatuses?.[0]?.containerID?.replace("containerd://", "") ?? "";
    // A killed agent would be back before the pods have started, so freeze it first.
    await cluster("on", node, "ctr", "-n", "k8s.io", "tasks", "kill", "--signal", "SIGSTOP", id);
    let senders: Pod[];
    try {
      senders = await startSenders(`unbound-${batch}`);
    } finally {
      // Deleting the pod avoids the kubelet's growing delay between restarts.
      await cluster("on", node, "ctr", "-n", "k8s.io", "tasks", "kill", "--signal", "SIGKILL", id);
      await kubectl("delete", "pod", "-n", "ringwall", agent.metadata?.name ?? "");
    }
    await expectOnlyAllowedTraffic(senders);
  },
);
