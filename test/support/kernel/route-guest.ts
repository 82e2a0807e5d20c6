import { join } from "node:path";
import type { LabHost, PeerPort } from "@ringwall/devenv";
import { Host } from "../lab/host.ts";
import { type Description, withEdition } from "./route-annotations.ts";
import type { RouteHost } from "./route-host.ts";

/** Options of `RouteFleet.addGuest`. */
export interface RouteGuestOptions {
  readonly role: string;
  /** What it serves, if anything, with commas between several. */
  readonly service?: string;
  /** Default: a routed veth. */
  readonly isBridged?: boolean;
  readonly annotations?: Description;
  readonly ports?: readonly PeerPort[];
}

/** A guest in its host's guests file, with a server that answers with the guest's name. */
export class RouteGuest extends Host<RouteGuestOptions> {
  readonly hypervisor: RouteHost;
  /** IPv4 first. */
  readonly addresses: readonly [string, string];
  #annotations: Description = this.options.annotations ?? {};
  #edition = 0;
  #hasV6 = true;

  private constructor(
    machine: LabHost,
    hypervisor: RouteHost,
    addresses: readonly [string, string],
    options: RouteGuestOptions,
  ) {
    super(machine, join(hypervisor.directory, "guests", machine.name), options);
    this.hypervisor = hypervisor;
    this.addresses = addresses;
  }

  /** Attaches the guest to its host, in 10.SUBNET.0.0/16 and fd00:SUBNET::/32, and starts its server. */
  static async start(
    machine: LabHost,
    host: RouteHost,
    subnet: number,
    options: RouteGuestOptions,
  ): Promise<RouteGuest> {
    const [part, number] = [options.isBridged ? 1 : 0, 10 + host.guests.length];
    const [net4, net6] = [`10.${subnet}.${part}.`, `fd00:${subnet}:${part}::`];
    const [v4, v6, link] = [`${net4}${number}`, `${net6}${number}`, `v-${machine.name}`];
    const bridged = `ip link add br0 address 02:00:00:00:00:01 up type bridge mcast_snooping 0 || :
      ip address replace ${net4}1/24 dev br0; ip address replace ${net6}1/64 dev br0
      ip link set ${link} master br0; echo 1 | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables`;
    const routed = `ip address add ${net4}1/32 dev ${link}; ip address add ${net6}1/128 dev ${link}
      ip route add ${v4} dev ${link}; ip route add ${v6} dev ${link}`;
    const noDad = "echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad";
    const guest = new RouteGuest(machine, host, [v4, v6], options);
    await guest.sh(noDad);
    await host.sh(`${noDad}; echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding
      ip link add ${link} up type veth peer name eth0 netns ${machine.netns}
      ${options.isBridged ? bridged : routed}`);
    await guest.sh(`ip link set eth0 up
      ip address add ${v4}/${options.isBridged ? 24 : 32} dev eth0; ip address add ${v6}/${options.isBridged ? 64 : 128} dev eth0
      ip route add default via ${net4}1 dev eth0 onlink; ip -6 route add default via ${net6}1 dev eth0 onlink`);
    await guest.startServer();
    host.guests.push(guest);
    await host.listGuests();
    return guest;
  }

  get edition(): string {
    return String(this.#edition);
  }

  /** Its entry in the guests file. */
  get entry(): object {
    const addresses = this.addresses.slice(0, this.#hasV6 ? 2 : 1);
    const { service } = this.options;
    if (service === undefined) return addresses;
    const annotations = withEdition(this.#annotations, this.edition);
    return { addresses, services: service.split(","), annotations };
  }

  /** Replaces the annotations, and lists the guest with or without its IPv6 address. */
  annotate(annotations: Description, hasV6 = true): Promise<void> {
    this.#annotations = annotations;
    this.#hasV6 = hasV6;
    this.#edition += 1;
    return this.hypervisor.listGuests();
  }
}
