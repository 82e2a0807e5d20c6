/**
 * Calls that pick an endpoint on the caller's own host. A connection is translated only once, so a route
 * leaves that to the rule that publishes or redirects the port. See ADR 48.
 */
import { packetCidr } from "@ringwall/addresses";
import {
  baseChain,
  type Chain,
  FAMILIES,
  familyOf,
  joinRule,
  L4,
  OWN_ENDPOINT_LABELS,
  ROUTE_PRIORITIES,
} from "@ringwall/nftables";
import type { Endpoint, PortShares } from "@ringwall/routes";

/** Returns the addresses at which this host can be an endpoint. */
export type ReadOwnAddresses = () => readonly string[];

/** Returns a test for these addresses, in any notation. */
export function ownAddressTest(addresses: readonly string[] = []): (address: string) => boolean {
  const own = new Set(addresses.map(packetCidr));
  return (address) => own.size > 0 && own.has(packetCidr(address));
}

/** Returns the endpoints of these ports that are on this host. */
export function ownEndpointsOf(
  ports: readonly PortShares[],
  isOwn: (address: string) => boolean,
): Endpoint[] {
  return ports.flatMap(({ splits }) =>
    splits.flatMap(({ endpoints }) => endpoints.filter(({ address }) => isOwn(address))),
  );
}

/**
 * Returns the statement that makes a first packet look like a direct call to the endpoint. The kernel runs
 * the NAT chains of a hook until one translates, and each sees the packet as the last one left it:
 * `nf_nat_inet_fn` in net/netfilter/nf_nat_core.c. The conntrack entry keeps the virtual address.
 *
 * kernel-options.ts parses this statement.
 */
export function handOver({ protocol, address, port, servicePort }: Endpoint, label = ""): string {
  return joinRule(
    `meta l4proto ${L4[protocol]}`,
    // `th dport set` would not update the checksum.
    port === servicePort ? "" : `${protocol} dport set ${port}`,
    `${familyOf(address)} daddr set ${address}`,
    OWN_ENDPOINT_LABELS.picked.set,
    label,
    "accept",
  );
}

/** Returns the rules that translate matching calls to the destination that their packet now has. */
export function keepDestinationRules(match: string): string[] {
  return FAMILIES.flatMap((family) =>
    [L4.tcp, L4.udp].map(
      (protocol) =>
        `${match} meta l4proto ${protocol} dnat ${family} to ${family} daddr : th dport comment "the host itself"`,
    ),
  );
}

/** Returns the last NAT chain of a hook, which takes the calls that no other rule has translated. */
export function untranslatedChain(hook: "output" | "prerouting", statement = ""): Chain {
  return baseChain(
    "own_endpoint",
    { type: "nat", hook, priority: ROUTE_PRIORITIES.untranslated },
    keepDestinationRules(joinRule(OWN_ENDPOINT_LABELS.picked.match, statement)),
  );
}
