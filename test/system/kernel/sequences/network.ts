/** The machines of a sequence and their wiring. Nothing here knows about policies. */

import type { PeerPort } from "@ringwall/devenv";
import { VIRTUAL_V4_CIDR, VIRTUAL_V6_CIDR } from "@ringwall/routes";
import type { Host } from "../../../support/lab/host.ts";
import type { Lab } from "../../../support/lab/lab.ts";

export const HYPERVISORS = ["hv1", "hv2"] as const;
export const HOSTS = [...HYPERVISORS, "web"] as const;
export const GUESTS = ["routed1", "routed2", "bridged1", "bridged2", "nat1", "nat2"] as const;
export const WORKLOADS = [...HOSTS, ...GUESTS] as const;
/** Outside the fleet, `provider` serves DNS and the sites, and `laptop` calls through tunnels. */
export const NAMES = [...WORKLOADS, "office", "provider", "laptop"] as const;
/** The provider answers at all of these addresses. */
export const SITE_PREFIXES = ["198.18.0.0/16", "2001:db8::/64"] as const;
export const FAMILIES = [4, 6] as const;
export const PORTS: readonly PeerPort[] = [
  { protocol: "tcp", port: 8080 },
  { protocol: "tcp", port: 5432 },
  { protocol: "udp", port: 7000 },
];

export type Name = (typeof NAMES)[number];
export type Family = (typeof FAMILIES)[number];

/** One machine, and where it is now. */
export interface Member {
  readonly name: Name;
  readonly machine: Host;
  /** How a guest is attached. `nat` is a private bridge that its host masquerades. */
  readonly link: "routed" | "bridged" | "nat" | undefined;
  host: Member | undefined;
  /** The last part of its addresses. */
  number: number;
  /** The name of a host's interface to the laptop. */
  tunnel?: string;
}

const LAN = 1;
const VPN = 9;

/** Numbers a machine for good, whatever its addresses. */
function idOf({ name }: Member): number {
  return NAMES.indexOf(name) + 1;
}

/** Returns the N of a member's prefixes, 10.N.0.0/24 and fd00:N::/64. */
function subnetOf({ name, link, host }: Partial<Member>): number {
  if (name === "laptop") return VPN;
  if (host === undefined || link === "bridged") return LAN;
  return (link === "nat" ? 20 : 30) + idOf(host);
}

export function addressOf(member: Member, family: Family): string {
  const subnet = subnetOf(member);
  return family === 4 ? `10.${subnet}.0.${member.number}` : `fd00:${subnet}::${member.number}`;
}

export function addressesOf(member: Member): string[] {
  return FAMILIES.map((family) => addressOf(member, family));
}

/** Each guest is the only endpoint of a service, on the default port 8080. */
export function serviceOf(guest: Name): string {
  return `shop/${guest}`;
}

export function linkLocalOf(member: Member): string {
  return `fe80::${idOf(member)}`;
}

/** Returns the interface of `to`, or of its host, on which packets from `from` arrive. */
export function arrivalOf(from: Member, to: Member): string {
  const host = to.host ?? to;
  if (from.name === "laptop") return host.tunnel ?? "";
  if (from.host !== host || from.link === "bridged") return uplinkOf(host);
  return from.link === "nat" ? "virbr0" : `v-${from.name}`;
}

function uplinkOf({ name }: Member): string {
  return name.startsWith("hv") ? "br0" : "eth0";
}

/** True if packets would get from one member to another without any filter. */
export function hasPath(from: Member, to: Member): boolean {
  if (from === to || to.name === "laptop") return false;
  if (from.name === "laptop") return to.tunnel !== undefined || to.link === "routed";
  return (
    to.link !== "nat" || from === to.host || (from.host === to.host && from.link !== "bridged")
  );
}

/** Two hypervisors with one guest of each kind, a plain host and two outsiders on one LAN, and a laptop. */
export class Network {
  readonly members: Member[] = [];
  readonly #lab: Lab;
  #nextNumber = 10;

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  async build(): Promise<void> {
    for (const name of NAMES) await this.#add(name);
    for (const name of HOSTS) await this.replaceTunnel(this.get(name), "wg0");
  }

  get(name: string): Member {
    const member = this.members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`there is no machine ${name}`);
    return member;
  }

  /** Replaces a member's addresses with unused ones. */
  async readdress(member: Member): Promise<void> {
    member.number = this.#nextNumber++;
    await this.#configure(member);
    await this.#routeLaptop();
  }

  /** Gives a host a new interface to the laptop, as a VPN does when it starts. */
  async replaceTunnel(host: Member, device: string): Promise<void> {
    const laptop = this.get("laptop");
    const via = `via inet6 ${linkLocalOf(laptop)} dev ${device}`;
    const peer = `t-${host.name} netns ${laptop.machine.host.netns}`;
    if (host.tunnel !== undefined) await host.machine.sh(`ip link delete ${host.tunnel}`);
    host.tunnel = device;
    await host.machine.sh(`ip link add ${device} address 02:00:00:00:03:0${idOf(host)} up type veth peer ${peer}
      ip address add ${linkLocalOf(host)}/64 dev ${device} nodad
      ip -4 route add 10.${VPN}.0.0/24 ${via}; ip -6 route add fd00:${VPN}::/64 ${via}`);
    await laptop.machine.sh(`ip link set t-${host.name} master eth0 up`);
    await this.#routeLaptop();
  }

  /**
   * Does what follows a reboot of a hypervisor. Docker loads its NAT rules, and a bridged guest's first
   * ARP request tells the kernel its port. Until then, its link-local address is open.
   */
  async startGuests(host: Member): Promise<void> {
    if (host.name === "web") return;
    await masquerade(host);
    const bridged = this.members.filter((each) => each.host === host && each.link === "bridged");
    for (const { machine } of bridged)
      await machine.sh(`ip neighbour flush all; ping -c 1 -W 0.2 ${addressOf(host, 4)} || true`);
  }

  /** Moves a guest to the other hypervisor. Only a bridged guest keeps its addresses. */
  async move(guest: Member): Promise<void> {
    const target = this.get(guest.host?.name === "hv1" ? "hv2" : "hv1");
    await guest.host?.machine.sh(`ip link set v-${guest.name} netns ${target.machine.host.netns}`);
    guest.host = target;
    await this.#plug(guest, target);
    await this.#configure(guest);
    await this.#routeLaptop();
  }

  async #add(name: Name): Promise<void> {
    const link = (["routed", "bridged", "nat"] as const).find((kind) => name.startsWith(kind));
    const host = link && this.get(`hv${name.at(-1)}`);
    const number = this.#nextNumber++;
    const addresses = host || name === "laptop" ? [] : [`10.${LAN}.0.${number}/24`];
    const hasGuests = name.startsWith("hv");
    const machine = await this.#lab.addHost(name, { addresses, ports: PORTS, hasGuests });
    const member = { name, machine, link, host, number };
    this.members.push(member);
    await machine.sh("echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad");
    if (host) {
      await host.machine.sh(
        `ip link add v-${name} type veth peer eth0 netns ${machine.host.netns}`,
      );
      await this.#plug(member, host);
    } else if (hasGuests) await addBridges(member);
    else if (name === "laptop")
      await machine.sh("ip link add eth0 address 02:00:00:00:04:01 type bridge");
    else if (name === "provider")
      await machine.sh(SITE_PREFIXES.map((each) => `ip route add local ${each} dev lo`).join("\n"));
    await this.#configure(member);
  }

  async #routeLaptop(): Promise<void> {
    const laptop = this.get("laptop");
    const routes = this.members
      .filter((each) => hasPath(laptop, each))
      .flatMap((to) =>
        FAMILIES.map(
          (family) =>
            `ip -${family} route replace ${addressOf(to, family)} via inet6 ${linkLocalOf(to.host ?? to)} dev eth0`,
        ),
      );
    await laptop.machine.sh(routes.join("\n"));
  }

  async #plug({ name, link }: Member, host: Member): Promise<void> {
    const attach =
      link === "routed"
        ? `ip address add ${linkLocalOf(host)}/64 dev v-${name} nodad`
        : `ip link set v-${name} master ${link === "nat" ? "virbr0" : "br0"}`;
    await host.machine.sh(`${attach}; ip link set v-${name} up`);
  }

  /** Every next hop is a link-local address, so no route depends on an address that changes. */
  async #configure(member: Member): Promise<void> {
    const { name, link, host, machine } = member;
    const device = uplinkOf(member);
    const [v4, v6] = addressesOf(member);
    const routes = (prefix4: string, prefix6: string, router?: Member) => {
      const via = router ? `via inet6 ${linkLocalOf(router)}` : "";
      return `ip -4 route replace ${prefix4} ${via} dev ${device}
        ip -6 route replace ${prefix6} ${via} dev ${device}`;
    };
    const isOnLan = subnetOf(member) === LAN;
    const toRoutedGuests = HYPERVISORS.filter((each) => isOnLan && each !== name).map((each) => {
      const router = { ...member, name: each };
      const subnet = subnetOf({ link: "routed", host: router });
      return routes(`10.${subnet}.0.0/24`, `fd00:${subnet}::/64`, router);
    });
    await machine.sh(`ip link set ${device} up
      ip address flush dev ${device} scope global
      ip address replace ${linkLocalOf(member)}/64 dev ${device} nodad
      ip address add ${v4}/${link === "routed" ? 32 : 24} dev ${device}
      ip address add ${v6}/${link === "routed" ? 128 : 64} dev ${device} nodad
      ${routes("default", "default", isOnLan ? undefined : host)}
      ${isOnLan && name !== "provider" ? routes(...SITE_PREFIXES, { ...member, name: "provider" }) : ""}
      ${link === "bridged" ? routes(VIRTUAL_V4_CIDR, VIRTUAL_V6_CIDR, host) : ""}
      ${toRoutedGuests.join("\n")}`);
    if (link !== "routed") return;
    await host?.machine.sh(`ip -4 route flush dev v-${name}; ip -6 route flush dev v-${name} proto boot
      ip route add ${v4} dev v-${name}; ip route add ${v6} dev v-${name}`);
  }
}

/** Puts a hypervisor's uplink on a bridge, and adds a private bridge as Docker does. */
async function addBridges(host: Member): Promise<void> {
  const subnet = subnetOf({ link: "nat", host });
  await host.machine.sh(`echo 1 > /proc/sys/net/ipv4/ip_forward
    echo 1 > /proc/sys/net/ipv6/conf/all/forwarding
    ip link add br0 address 02:00:00:00:01:0${idOf(host)} type bridge
    ip address flush dev eth0; ip link set eth0 master br0
    ip link add virbr0 address 02:00:00:00:02:0${idOf(host)} up type bridge
    ip address add 10.${subnet}.0.1/24 dev virbr0
    ip address add fd00:${subnet}::1/64 dev virbr0 nodad
    ip address add ${linkLocalOf(host)}/64 dev virbr0 nodad`);
  await masquerade(host);
}

/** Loads the NAT rules for a hypervisor's private bridge, as Docker does when it starts. */
async function masquerade(host: Member): Promise<void> {
  const subnet = subnetOf({ link: "nat", host });
  await host.machine.sh(`echo 'table inet engine {
      chain postrouting {
        type nat hook postrouting priority srcnat
        ip saddr 10.${subnet}.0.0/24 oifname != "virbr0" masquerade
        ip6 saddr fd00:${subnet}::/64 oifname != "virbr0" masquerade
      }
    }' | nft -f -`);
}
