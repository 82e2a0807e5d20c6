/** The machines of a sequence and their wiring. Nothing here knows about policies. */
import { Netlab, type PeerPort } from "@ringwall/devenv";
import { Machine } from "../../../support/kernel/machine.ts";

export const HYPERVISORS = ["hv1", "hv2"] as const;
export const HOSTS = [...HYPERVISORS, "web"] as const;
export const GUESTS = ["routed1", "routed2", "bridged1", "bridged2", "nat1", "nat2"] as const;
export const WORKLOADS = [...HOSTS, ...GUESTS] as const;
/** `office` is outside the fleet. */
export const NAMES = [...WORKLOADS, "office"] as const;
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
  readonly machine: Machine;
  /** How a guest is attached. `nat` is a private bridge that its host masquerades. */
  readonly link: "routed" | "bridged" | "nat" | undefined;
  host: Member | undefined;
  /** The last part of its addresses. */
  number: number;
}

const LAN = 1;

/** Numbers a machine for good, whatever its addresses. */
function idOf({ name }: Member): number {
  return NAMES.indexOf(name) + 1;
}

/** Returns the N of a member's prefixes, 10.N.0.0/24 and fd00:N::/64. */
function subnetOf({ link, host }: Pick<Member, "link" | "host">): number {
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

export function linkLocalOf(member: Member): string {
  return `fe80::${idOf(member)}`;
}

/** True if packets would get from one member to another without any filter. */
export function hasPath(from: Member, to: Member): boolean {
  if (from === to) return false;
  return (
    to.link !== "nat" || from === to.host || (from.host === to.host && from.link !== "bridged")
  );
}

/** Two hypervisors with one guest of each kind, a plain host and an outsider, on one LAN. */
export class Network implements AsyncDisposable {
  readonly lab: Netlab;
  readonly members: Member[] = [];
  #nextNumber = 10;

  private constructor(lab: Netlab) {
    this.lab = lab;
  }

  static async open(): Promise<Network> {
    const network = new Network(await Netlab.open("sq"));
    try {
      for (const name of NAMES) await network.#add(name);
      return network;
    } catch (error) {
      await network[Symbol.asyncDispose]();
      throw error;
    }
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
  }

  /** Moves a guest to the other hypervisor. Only a bridged guest keeps its addresses. */
  async move(guest: Member): Promise<void> {
    const target = this.get(guest.host?.name === "hv1" ? "hv2" : "hv1");
    await guest.host?.machine.sh(`ip link set v-${guest.name} netns ${target.machine.host.netns}`);
    guest.host = target;
    await this.#plug(guest, target);
    await this.#configure(guest);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map(({ machine }) => machine[Symbol.asyncDispose]()));
    await this.lab[Symbol.asyncDispose]();
  }

  async #add(name: Name): Promise<void> {
    const link = (["routed", "bridged", "nat"] as const).find((kind) => name.startsWith(kind));
    const host = link && this.get(`hv${name.at(-1)}`);
    const number = this.#nextNumber++;
    const addresses = host ? [] : [`10.${LAN}.0.${number}/24`];
    const machine = await Machine.add(this.lab, name, { addresses, ports: PORTS });
    const member = { name, machine, link, host, number };
    this.members.push(member);
    await machine.sh("echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad");
    if (host) {
      await host.machine.sh(
        `ip link add v-${name} type veth peer eth0 netns ${machine.host.netns}`,
      );
      await this.#plug(member, host);
    } else if (name.startsWith("hv")) await addBridges(member);
    await this.#configure(member);
  }

  async #plug({ name, link }: Member, host: Member): Promise<void> {
    const attach =
      link === "routed"
        ? `ip address add ${linkLocalOf(host)}/64 dev v-${name} nodad`
        : `ip link set v-${name} master ${link === "nat" ? "docker0" : "br0"}`;
    await host.machine.sh(`${attach}; ip link set v-${name} up`);
  }

  /** Every next hop is a link-local address, so no route depends on an address that changes. */
  async #configure(member: Member): Promise<void> {
    const { name, link, host, machine } = member;
    const device = name.startsWith("hv") ? "br0" : "eth0";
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
    ip link add docker0 address 02:00:00:00:02:0${idOf(host)} up type bridge
    ip address add 10.${subnet}.0.1/24 dev docker0
    ip address add fd00:${subnet}::1/64 dev docker0 nodad
    ip address add ${linkLocalOf(host)}/64 dev docker0 nodad
    echo 'table inet engine {
      chain postrouting {
        type nat hook postrouting priority srcnat
        ip saddr 10.${subnet}.0.0/24 oifname != "docker0" masquerade
        ip6 saddr fd00:${subnet}::/64 oifname != "docker0" masquerade
      }
    }' | nft -f -`);
}
