/** Decides whose bridge each one is. A firewall may close a bridge only if no other machine is behind it. */
import { readdirSync, readFileSync } from "node:fs";
import type { Link } from "./links.ts";
import type { RouteTable } from "./routes.ts";

/**
 * - `uplink`: it has a default route.
 * - `shared`: a port leads to other machines, or to another bridge.
 * - `private`: its only way out is the host, as with `virbr0`.
 * - `containers`: it is private, and all its ports are named as a container engine names them.
 */
export type BridgeRole = "uplink" | "shared" | "private" | "containers";

type Port = Pick<Link, "name" | "kind" | "hasLocalPeer"> & Partial<Pick<Link, "bridge">>;

/** The names that Docker and Podman give to the bridge of a new network. */
export const ENGINE_BRIDGE: RegExp = /^(br-[0-9a-f]{12}|podman\d+)$/;
/** The other default names of Docker, CNI and nerdctl. */
const CONTAINER_BRIDGE = /^(docker_gwbridge|(docker|cni-podman|cni|nerdctl)\d+)$/;
/** The default names of LXC, LXD, Incus and libvirt. */
const MACHINE_BRIDGE = /^(lxcbr|lxdbr|incusbr|virbr)\d+$/;
/** The uplink of a host that is itself a container is a veth device with the name of a NIC. */
const NIC_NAME = /^(eth|en[a-z]|host)\d/;
const LOCAL_KINDS = ["veth", "netkit", "tun", "dummy"];
const DEVICES = "/sys/class/net";

/** True for a bridge whose only way out is the host. */
export function isPrivate(role: BridgeRole | undefined): boolean {
  return role === "private" || role === "containers";
}

/** Returns the private bridges on which the host has a subnet, such as `docker0` and `virbr0`. */
export function hostOnlyBridges({
  bridges,
  routes,
}: {
  readonly bridges: ReadonlyMap<string, BridgeRole>;
  readonly routes: RouteTable;
}): Set<string> {
  return new Set(routes.addressed.filter((name) => isPrivate(bridges.get(name))));
}

/** Returns the role of each bridge, by name. */
export function classifyBridges(
  links: readonly Link[],
  { trustedUplinks }: Pick<RouteTable, "trustedUplinks">,
): Map<string, BridgeRole> {
  const ports = Map.groupBy(links, ({ master }) => master ?? "");
  const roleOf = (name: string): BridgeRole =>
    trustedUplinks.includes(name) ? "uplink" : roleByPorts(ports.get(name) ?? []);
  const bridges = links.filter(({ kind }) => kind === "bridge");
  return new Map(bridges.map(({ name }) => [name, roleOf(name)]));
}

/** Returns an interface's role without its routes, for a synchronous caller that may have no netlink. */
export function readBridgeRole(name: string): BridgeRole {
  try {
    return roleByPorts(readdirSync(`${DEVICES}/${name}/brif`).flatMap(readPort));
  } catch {
    return roleByName(name);
  }
}

/** Returns the role that a bridge of this name usually has. */
export function roleByName(name: string): BridgeRole {
  if (ENGINE_BRIDGE.test(name) || CONTAINER_BRIDGE.test(name)) return "containers";
  return MACHINE_BRIDGE.test(name) ? "private" : "shared";
}

function roleByPorts(ports: readonly Port[]): BridgeRole {
  if (ports.some(leadsElsewhere)) return "shared";
  const isContainer = ({ name, kind }: Port) => kind === "veth" && name.startsWith("veth");
  return ports.every(isContainer) ? "containers" : "private";
}

/** True for a bridge port behind which other machines or another bridge are. */
export function leadsElsewhere({ name, kind, hasLocalPeer, bridge }: Port): boolean {
  // Docker has both ends of a container's veth here while that starts or stops, but without a carrier.
  if (kind === "veth")
    return (hasLocalPeer === true && bridge !== undefined) || NIC_NAME.test(name);
  return !LOCAL_KINDS.includes(kind);
}

/** sysfs names no kind, but shows hardware, bonds, VLANs and tunnels. */
function readPort(name: string): Port[] {
  try {
    const entries = readdirSync(`${DEVICES}/${name}`);
    const leadsOut =
      entries.some((entry) => /^(device$|lower_)/.test(entry)) ||
      readFileSync(`${DEVICES}/${name}/uevent`, "utf8").includes("DEVTYPE=");
    const localKind = entries.includes("tun_flags") ? "tun" : "veth";
    return [{ name, kind: leadsOut ? "" : localKind }];
  } catch {
    // The port's container has just stopped.
    return [];
  }
}
