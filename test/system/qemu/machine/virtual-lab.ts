import {
  ADDRESSES,
  connectGuests,
  type Machines,
  type Name,
} from "../../../support/kernel/guest-lab.ts";
import { nftCommand, type VirtualMachine } from "./virtual-machine.ts";

/** Builds the guest lab's network in a virtual machine. `tag` makes the names of its namespaces unique. */
export async function openVirtualLab(vm: VirtualMachine, tag: string): Promise<Machines> {
  const netns = (name: string) => `${tag}-${name}`;
  const sh = (name: Name, ...lines: readonly string[]) =>
    vm.sh(`ip netns exec ${netns(name)} sh -e <<'END_SH'`, ...lines, "END_SH");
  const lab: Machines = { netns, sh, nft: (name, script) => sh(name, nftCommand(script)) };
  await vm.sh(
    "modprobe br_netfilter",
    ...Object.keys(ADDRESSES)
      .map(netns)
      .map((name) => `ip netns add ${name}; ip -n ${name} link set lo up`),
    `ip -n ${netns("node")} link add eth0 type veth peer name eth0 netns ${netns("far")}`,
  );
  for (const name of ["node", "far"] as const) {
    await sh(
      name,
      "echo 0 > /proc/sys/net/ipv6/conf/eth0/accept_dad",
      "ip link set eth0 up",
      `ip addr add ${ADDRESSES[name][0]}/24 dev eth0`,
      `ip addr add ${ADDRESSES[name][1]}/64 dev eth0`,
    );
  }
  await connectGuests(lab);
  return lab;
}
