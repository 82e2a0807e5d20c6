/** libvirt's default network, with namespaces in place of VMs. */
import type { Host } from "./host.ts";
import type { Lab } from "./lab.ts";

const NET = "192.168.122.0/24";

/** The host's address on the network. */
export const GATEWAY = "192.168.122.1";

const iptablesRules = (program: string, out = "") =>
  [
    "-N LIBVIRT_PRT",
    "-A POSTROUTING -j LIBVIRT_PRT",
    ...[
      "-d 224.0.0.0/24 -j RETURN",
      "-d 255.255.255.255/32 -j RETURN",
      `! -d ${NET} -p tcp -j MASQUERADE --to-ports 1024-65535`,
      `! -d ${NET} -p udp -j MASQUERADE --to-ports 1024-65535`,
      `! -d ${NET} -j MASQUERADE`,
    ].map((rule) => `-A LIBVIRT_PRT -s ${NET} ${out} ${rule}`),
  ]
    .map((rule) => `${program} -t nat ${rule}`)
    .join("\n");

/** The scripts that write libvirt's NAT rules, for each way in which it can be set up. */
export const LIBVIRT_NAT = {
  "iptables-nft": iptablesRules("iptables-nft"),
  "iptables-legacy": iptablesRules("iptables-legacy"),
  "one uplink": iptablesRules("iptables-nft", "-o eth0"),
  nftables: `nft 'table ip libvirt_network {
    chain guest_nat {
      type nat hook postrouting priority srcnat
      ip saddr ${NET} ip daddr 224.0.0.0/24 counter return
      ip saddr ${NET} ip daddr 255.255.255.255 counter return
      meta l4proto tcp ip saddr ${NET} ip daddr != ${NET} counter masquerade to :1024-65535
      meta l4proto udp ip saddr ${NET} ip daddr != ${NET} counter masquerade to :1024-65535
      ip saddr ${NET} ip daddr != ${NET} counter masquerade
    }
  }'`,
} as const;

/** Runs an agent without CAP_NET_RAW, as its systemd unit does, so that it cannot read legacy rules. */
export const WITHOUT_RAW_SOCKETS: readonly string[] = [
  "setpriv",
  "--bounding-set=-net_raw",
  "--inh-caps=-net_raw",
];

/** Creates `virbr0` on a host. */
export async function startDefaultNetwork(
  host: Host,
  nat: keyof typeof LIBVIRT_NAT,
): Promise<void> {
  await host.sh(`ip link add virbr0 up type bridge; ip address add ${GATEWAY}/24 dev virbr0
    sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=1
    ${LIBVIRT_NAT[nat]}`);
}

/** Starts a VM at 192.168.122.`number`, without listing or admitting it. */
export async function startVm(lab: Lab, host: Host, name: string, number: number): Promise<Host> {
  const vm = await lab.addHost(name, { addresses: [] });
  await host.sh(`ip link add vnet${number} type veth peer name eth0 netns ${vm.host.netns}
    ip link set vnet${number} master virbr0 up`);
  await vm.sh(`ip address add 192.168.122.${number}/24 dev eth0; ip link set eth0 up
    ip route add default via ${GATEWAY}`);
  return vm;
}
