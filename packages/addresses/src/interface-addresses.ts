/** An entry of `os.networkInterfaces()`. */
interface InterfaceAddress {
  readonly address: string;
  readonly cidr: string | null;
  readonly internal: boolean;
}

/** Loopback and link-local addresses, which no peer sees on a loopback interface. */
const UNROUTABLE = /^(127\.|169\.254\.|::1$|fe80:)/;

/**
 * Addresses of a host's interfaces with prefix length. Of a loopback interface only routable addresses count,
 * such as those that a routing daemon announces.
 */
export function interfaceAddresses(
  interfaces: Readonly<Record<string, readonly InterfaceAddress[] | undefined>>,
): readonly string[] {
  return Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, address }) => !(internal && UNROUTABLE.test(address)))
    .map((address) => address.cidr ?? address.address);
}
