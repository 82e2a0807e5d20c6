import { resolve } from "node:path";
import { type Netlab, runTool } from "@ringwall/devenv";
import { ROOT } from "../../support/plane/paths.ts";
import type { Ring } from "../../support/ring.ts";

export const SIZE = Number(process.env.PEER_N ?? 1000);
export const HOSTS = Number(process.env.PEER_HOSTS ?? 10);
export const IS_WITH_OVN = process.env.PEER_OVN !== "0";

const BASELINE = process.env.RINGWALL_BENCH_BASELINE;

/** One Ringwall under test, with a control plane and hosts of its own. */
export interface Build {
  readonly name: string;
  readonly natsPort: number;
  /** The checkout whose sources run. Default: this checkout's bundle. */
  readonly root?: string;
}

/** A baseline runs from its sources, so for a fair comparison this checkout then does too. */
export const BUILDS: readonly Build[] = BASELINE
  ? [
      { name: "Ringwall", natsPort: 4222, root: ROOT },
      { name: "baseline", natsPort: 4223, root: resolve(BASELINE) },
    ]
  : [{ name: "Ringwall", natsPort: 4222 }];

/** The switch's address, where the hosts reach NATS. */
export const SWITCH_ADDRESS = "10.255.255.254";

/** Adds the ring's hosts for each build in turn, with routes to their guests. Returns their namespaces. */
export async function addHosts(lab: Netlab, ring: Ring): Promise<readonly string[]> {
  await lab.addSwitchAddress(`${SWITCH_ADDRESS}/32`);
  const guests = ring.workloads();
  const namespaces: string[] = [];
  for (const [index, { id }] of BUILDS.flatMap(() => ring.hosts()).entries()) {
    const address = `10.254.${index >> 7}.${1 + (index & 127)}/32`;
    const { netns } = await lab.addHost(`host-${index}`, [address]);
    const lines = [
      "link add guests type veth peer name inside",
      "link set inside up",
      "link set guests up",
      ...guests
        .filter(({ host }) => host === id)
        .map(({ addresses }) => `route add ${addresses[0]} dev guests`),
    ];
    await runTool("ip", ["-n", netns, "-batch", "-"], `${lines.join("\n")}\n`);
    namespaces.push(netns);
  }
  return namespaces;
}
