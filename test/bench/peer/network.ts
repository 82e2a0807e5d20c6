import { type Netlab, runTool } from "@ringwall/devenv";
import type { Ring } from "../../support/ring.ts";

export const SIZE = Number(process.env.PEER_N ?? 1000);
export const HOSTS = Number(process.env.PEER_HOSTS ?? 10);
export const IS_WITH_OVN = process.env.PEER_OVN !== "0";

/** The switch's address, where the hosts reach NATS. */
export const SWITCH_ADDRESS = "10.255.255.254";

/** Adds the ring's hosts `copies` times, with routes to their guests. Returns their namespaces. */
export async function addHosts(
  lab: Netlab,
  ring: Ring,
  copies: number,
): Promise<readonly string[]> {
  await lab.addSwitchAddress(`${SWITCH_ADDRESS}/32`);
  const guests = ring.workloads();
  const namespaces: string[] = [];
  const hosts = Array.from({ length: copies }, () => ring.hosts()).flat();
  for (const [index, { id }] of hosts.entries()) {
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
