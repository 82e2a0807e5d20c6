import { type LabHost, runTool } from "@ringwall/devenv";

/** Attaches a guest without interfaces to its host by a routed veth pair. */
export async function attachGuest(host: LabHost, guest: LabHost, address: string): Promise<void> {
  const link = `v-${guest.name}`;
  const onHost = `echo 1 > /proc/sys/net/ipv4/ip_forward
    ip link add ${link} type veth peer name eth0 netns ${guest.netns}
    ip address add 10.30.0.1/32 dev ${link}; ip link set ${link} up
    ip route add ${address} dev ${link}`;
  const onGuest = `ip address add ${address}/32 dev eth0; ip link set eth0 up
    ip route add default via 10.30.0.1 dev eth0 onlink`;
  await runTool("ip", ["netns", "exec", host.netns, "sh", "-ec", onHost]);
  await runTool("ip", ["netns", "exec", guest.netns, "sh", "-ec", onGuest]);
}
