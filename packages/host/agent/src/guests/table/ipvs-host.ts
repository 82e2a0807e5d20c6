/** Finds out whether kube-proxy uses IPVS, and which local addresses are then not those of Services. */
import { networkInterfaces } from "node:os";
import type { Perimeter } from "./fixed-chains.ts";
import type { ReadHostFile } from "./host-links.ts";

/** The interface to which kube-proxy adds the address of every Service. */
const SERVICE_DEVICE = "kube-ipvs0";

/** Returns the host's addresses by interface, as `os.networkInterfaces` does. */
export type ListInterfaces = () => NodeJS.Dict<readonly { readonly address: string }[]>;

/**
 * Returns undefined unless kube-proxy uses IPVS. It lists the host's addresses instead of the
 * Services', so that a new Service works at once and changes no rule.
 */
export async function readIpvsHost(
  read: ReadHostFile,
  listInterfaces: ListInterfaces = networkInterfaces,
): Promise<Perimeter["ipvs"]> {
  if ((await read(`/sys/class/net/${SERVICE_DEVICE}/ifindex`)) === undefined) return undefined;
  const addresses = Object.entries(listInterfaces())
    .flatMap(([device, entries = []]) => (device === SERVICE_DEVICE ? [] : entries))
    .map(({ address }) => address)
    // Each routed guest adds a link-local address, which can only be dialled on its own interface.
    .filter((address) => !address.startsWith("fe80:"));
  return { ownAddresses: [...new Set(addresses)].sort() };
}
