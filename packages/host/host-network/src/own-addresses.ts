/** The host's own addresses. These readers are synchronous, and need no netlink. */
import { existsSync } from "node:fs";
import { networkInterfaces, platform } from "node:os";
import { packetCidr, interfaceAddresses as routableAddresses } from "@ringwall/addresses";
import { type BridgeRole, isPrivate, readBridgeRole, roleByName } from "./bridges.ts";
import { readLocalRoutes } from "./local-routes.ts";

const UNROUTABLE = /^(127\.|169\.254\.|::1$|fe80:)/;

/** Returns the addresses of all interfaces. */
export function interfaceAddresses(): readonly string[] {
  return Object.values(networkInterfaces())
    .flatMap((entries) => entries ?? [])
    .map(({ address }) => address);
}

/** Returns the addresses that peers can see, with their prefix lengths. */
export function readRoutableAddresses(): readonly string[] {
  return routableAddresses(networkInterfaces());
}

/** Returns each address with its interface, apart from link-local IPv6 addresses. */
export function readInterfaceAddresses(): { readonly address: string; readonly device: string }[] {
  return Object.entries(networkInterfaces()).flatMap(([label, entries = []]) =>
    entries
      .filter(({ scopeid }) => !scopeid)
      // An IPv4 address may have a label such as `eth0:1`.
      .map(({ address }) => ({ address, device: label.replace(/:.*/, "") })),
  );
}

/**
 * Returns a function that reads this host's addresses. Node omits interfaces without a carrier, so
 * a previously seen address is kept for as long as the kernel has it. Otherwise peers would block a
 * host whose cable was briefly unplugged.
 */
export function createAddressReader(): () => readonly string[] {
  let former: readonly string[] = [];
  return () => {
    const found = readRoutableAddresses();
    const missing = former.filter((address) => !found.includes(address));
    former = [...found, ...(platform() === "linux" ? missing.filter(isLocalAddress) : [])].sort();
    return former;
  };
}

/** True if this Linux host still has a socket's source address, even on an interface without a carrier. */
export function hasSourceAddress(source: string): boolean {
  const address = source.replace(/^::ffff:(?=\d+\.)|%.*$/g, "");
  return interfaceAddresses().includes(address) || isLocalAddress(address);
}

/**
 * Returns a function that picks the private bridges' addresses from this host's addresses, and
 * removes their prefix lengths. It remembers each address's interface, because Node omits a bridge
 * once its last container has stopped.
 */
export function createBridgeAddressFilter(): (cidrs: readonly string[]) => string[] {
  const devices = new Map<string, string>();
  return (cidrs) => {
    const addresses = cidrs
      .map((cidr) => cidr.replace(/\/\d+$/, ""))
      .filter((address) => !UNROUTABLE.test(address));
    for (const [name, entries = []] of Object.entries(networkInterfaces())) {
      for (const { address } of entries) devices.set(address, name);
    }
    for (const address of devices.keys()) if (!addresses.includes(address)) devices.delete(address);
    const on = (roleOf: (name: string) => BridgeRole) =>
      addresses.filter((address) => isPrivate(roleOf(devices.get(address) ?? "")));
    const found = on(readBridgeRole);
    // If no address is left, one of these bridges is the uplink, for example through a VPN's tap.
    return found.length < addresses.length ? found : on(roleByName);
  };
}

/** The host's addresses, and which of them other machines see. */
export interface HostLinks {
  /** The addresses of each interface that is up, with their prefix lengths. */
  readonly interfaces: ReadonlyMap<string, readonly string[]>;
  /** The bare addresses through which the host reaches other machines. */
  readonly outerAddresses: readonly string[];
  /** True for a bridge that exists and has other machines on it. */
  readonly isShared: (bridge: string) => boolean;
}

/** Returns a function that reads this host's links. */
export function createLinkReader(): () => HostLinks {
  const onBridges = createBridgeAddressFilter();
  return () => {
    const interfaces = new Map(
      Object.entries(networkInterfaces()).map(([name, entries = []]) => [
        name,
        entries.flatMap(({ cidr }) => cidr ?? []),
      ]),
    );
    const cidrs = [...interfaces.values()].flat();
    const inner = onBridges(cidrs);
    const addresses = cidrs.map((cidr) => cidr.replace(/\/\d+$/, ""));
    return {
      interfaces,
      outerAddresses: addresses.filter((address) => !inner.includes(address)),
      // Podman removes a network's bridge with its last container.
      isShared: (bridge) =>
        existsSync(`/sys/class/net/${bridge}`) && !isPrivate(readBridgeRole(bridge)),
    };
  };
}

/** True if the kernel has this address as a local address. */
function isLocalAddress(cidr: string): boolean {
  return readLocalRoutes().includes(packetCidr(cidr.replace(/\/\d+$/, "")));
}
