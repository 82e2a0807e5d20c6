import {
  apply,
  kubectl,
  namespace,
  networkPolicy,
  removeNamespaces,
} from "../../release/kubernetes/cluster/harness/kubectl.ts";
import { type Pod, received, startPods } from "../../release/kubernetes/cluster/harness/pods.ts";
import { converge } from "../../release/kubernetes/cluster/harness/ringwall.ts";
import { retry } from "../../release/kubernetes/cluster/harness/shell.ts";
import { percentiles } from "../../support/timing.ts";
import { report } from "../harness.ts";

const NAMESPACE = "bench-start";
const SENDERS = 15;

/** Sends its name and its age in milliseconds to each ADDRESS/PORT, every 20 ms for a minute. */
const SENDER = `trap exit TERM; exec 3<> <(:); began=\${EPOCHREALTIME/./}
for ((round = 0; round < 3000; round++)); do
  age=$(((\${EPOCHREALTIME/./} - began) / 1000))
  for target; do echo "log $HOSTNAME $age" >"/dev/udp/$target"; done
  read -t 0.02 -u 3
done`;

/**
 * Starts pods one at a time, and reports how old each was when its first datagram reached a pod on
 * the other node that admits it by label. The baseline is a pod there that admits everybody.
 */
export async function measureFirstPacket([near, far]: readonly [string, string]): Promise<void> {
  await apply([
    ...namespace(NAMESPACE),
    networkPolicy(NAMESPACE, "guarded", {
      podSelector: { matchLabels: { app: "guarded" } },
      ingress: [{ from: [{ podSelector: { matchLabels: { app: "sender" } } }] }],
    }),
  ]);
  const receivers = await startPods([
    { namespace: NAMESPACE, name: "guarded", node: far },
    { namespace: NAMESPACE, name: "open", node: far },
  ]);
  await converge({ pods: receivers, policies: [`${NAMESPACE}.guarded`] });
  const targets = receivers.map(({ addresses }) => `${addresses[0]}/8080`);
  const container = { command: ["bash", "-c", SENDER, "bash", ...targets] };
  const [guarded, open]: [number[], number[]] = [[], []];
  for (let index = 0; index < SENDERS; index++) {
    const name = `sender-${index}`;
    await startPods([
      { namespace: NAMESPACE, name, node: near, labels: { app: "sender" }, container },
    ]);
    guarded.push(await firstAge(receivers[0], name));
    open.push(await firstAge(receivers[1], name));
    await kubectl("delete", "pod", "-n", NAMESPACE, name);
  }
  report({
    bench: "pods",
    case: "from a pod's start to its first allowed packet",
    unit: "ms",
    p50: percentiles(guarded).p50,
    max: Math.max(...guarded),
    samples: SENDERS,
    baseline: percentiles(open).p50,
    baselineMax: Math.max(...open),
  });
  await removeNamespaces(NAMESPACE);
}

function firstAge(receiver: Pod, sender: string): Promise<number> {
  return retry(async () => {
    const line = (await received(receiver)).find((text) => text.startsWith(`${sender} `));
    if (line === undefined) throw new Error(`${receiver.id} has received nothing from ${sender}`);
    return Number(line.split(" ")[1]);
  });
}
