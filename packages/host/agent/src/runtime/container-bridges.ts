/** Tells a bridge for a host's own containers and VMs, such as docker0, from an uplink bridge. */
import { readdirSync, readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";

/** Default bridge names of Docker, Podman, CNI, nerdctl, LXC, LXD, Incus and libvirt. */
const DEFAULT_NAME =
  /^(docker_gwbridge|br-[0-9a-f]{12}|(docker|podman|cni-podman|cni|nerdctl|lxcbr|lxdbr|incusbr|virbr)\d+)$/;
const UNROUTABLE = /^(127\.|169\.254\.|::1$|fe80:)/;
const DEVICES = "/sys/class/net";

/** True for a bridge without any port that leads off the host. Without sysfs, its name decides. */
export function isContainerBridge(name: string): boolean {
  try {
    return !readdirSync(`${DEVICES}/${name}/brif`).some(leadsOffHost);
  } catch {
    return DEFAULT_NAME.test(name);
  }
}

/** True for hardware, and for a bond, VLAN or tunnel. False for a veth or tap device. */
function leadsOffHost(port: string): boolean {
  // The uplink of a host that is itself a container is a veth device.
  if (/^(eth|en)/.test(port)) return true;
  try {
    return (
      readdirSync(`${DEVICES}/${port}`).some((entry) => /^(device$|lower_)/.test(entry)) ||
      readFileSync(`${DEVICES}/${port}/uevent`, "utf8").includes("DEVTYPE=")
    );
  } catch {
    // The port's container has just stopped.
    return false;
  }
}

/**
 * Returns a function that picks the container bridges' addresses from this host's addresses, and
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
    const on = (isBridge: (name: string) => boolean) =>
      addresses.filter((address) => isBridge(devices.get(address) ?? ""));
    const found = on(isContainerBridge);
    // If no address is left, one of these bridges is the uplink, for example through a VPN's tap.
    return found.length < addresses.length ? found : on((name) => DEFAULT_NAME.test(name));
  };
}
