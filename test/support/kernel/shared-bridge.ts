/** Turns the bridge of a `GuestLab` into that of a hypervisor, which also holds the uplink. */
import { ADDRESSES, type GuestRules, type Machines, tableOf } from "./guest-lab.ts";

/** Attaches `far` to the bridge. Its interface is `lan0`, and the node's port is `uplink`. */
export async function shareBridge(lab: Machines): Promise<void> {
  await lab.sh("far", "echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad");
  await lab.sh(
    "node",
    // Otherwise the bridge's MAC address changes with its ports.
    "ip link set cni0 address 02:00:00:00:00:01",
    "bridge link set dev bridged1 hairpin off",
    `ip link add uplink up master cni0 type veth peer name lan0 netns ${lab.netns("far")}`,
  );
  await lab.sh(
    "far",
    "ip link set lan0 up",
    "ip addr add 10.244.1.2/24 dev lan0",
    "ip addr add fd44:0:0:1::2/64 dev lan0",
  );
}

/** Builds a table that binds each guest's address in one family, 0 for IPv4, and closes no network. */
export function singleStackTable(
  guests: GuestRules,
  family: 0 | 1 = 0,
): ReturnType<typeof tableOf> {
  const table = tableOf(guests, false);
  const listed = new Set<string>(Object.values(ADDRESSES).map((pair) => pair[family]));
  return {
    ...table,
    bindings: new Map([...table.bindings].filter(([address]) => listed.has(address))),
  };
}
