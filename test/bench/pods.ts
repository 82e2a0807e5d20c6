/**
 * Measures pods. Their packet rate needs only root, and RINGWALL_BENCH_BASELINE names another checkout to
 * compare it with. The other cases run if KUBECONFIG is set, with Ringwall installed by the chart:
 *
 *     bash scripts/ci/with-docker.sh bash scripts/kubernetes/with-cluster.sh npm run bench pods
 */
import { install } from "../release/kubernetes/cluster/harness/installation.ts";
import { twoNodes } from "../release/kubernetes/cluster/harness/kubectl.ts";
import { reportMachine } from "./harness.ts";
import { measureFirstPacket } from "./pods/first-packet.ts";
import { measureNewPeer } from "./pods/new-peer.ts";
import { measurePacketRate } from "./pods/packet-rate.ts";
import { measureThroughput } from "./pods/throughput.ts";

export async function bench(): Promise<void> {
  reportMachine("pods");
  await measurePacketRate(process.env.RINGWALL_BENCH_BASELINE);
  if (!process.env.KUBECONFIG) return;
  await using _installation = await install();
  const nodes = await twoNodes();
  await measureFirstPacket(nodes);
  await measureThroughput(nodes);
  await measureNewPeer(nodes);
}
