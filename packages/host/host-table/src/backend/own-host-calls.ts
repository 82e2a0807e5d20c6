import { packetCidr } from "@ringwall/addresses";
import { type Connection, L4 } from "@ringwall/nftables";
import type { PortShares } from "@ringwall/routes";
import { memoize, type OutboundRoute } from "@ringwall/wire";
import { ownAddressTest, ownEndpointsOf } from "../table/own-endpoints.ts";
import { portsOf } from "../table/route-shares.ts";

type Routes = readonly OutboundRoute[];

/** How many dialled ports are remembered after the host has left their routes. */
export const MAX_FORMER_PORTS = 1000;

const allPortsOf = memoize((routes: Routes): PortShares[] => routes.flatMap(portsOf));

/**
 * Recognizes the conntrack entries of guests' routed calls to their own host. Such an entry has the virtual
 * address and a container's, so only the routes know which of the host's ports was called.
 */
export class OwnHostCalls {
  /**
   * The host's port for each dialled one, least recently routed first. An entry stays when the host
   * leaves a route, as connections do.
   */
  readonly #ports = new Map<string, number>();
  #callers: ReadonlyMap<string, Routes> = new Map();
  #isOwn = ownAddressTest();

  /** Takes the routes in force, by their caller's address as a prefix. */
  follow(callers: ReadonlyMap<string, Routes>, ownAddresses: readonly string[]): void {
    this.#callers = callers;
    this.#isOwn = ownAddressTest(ownAddresses);
    if (ownAddresses.length === 0) return;
    const routed = new Set<string>();
    for (const shares of [...new Set(callers.values())].flatMap(allPortsOf)) {
      for (const { port } of ownEndpointsOf([shares], this.#isOwn)) {
        const key = dialledKey(shares);
        routed.add(key);
        this.#ports.delete(key);
        this.#ports.set(key, port);
      }
    }
    for (const key of this.#ports.keys()) {
      if (this.#ports.size <= routed.size + MAX_FORMER_PORTS) break;
      this.#ports.delete(key);
    }
  }

  /**
   * Returns the host's port that a guest's connection has picked, or undefined for any other connection.
   * One to an endpoint that has left cannot be told from it, and counts too.
   */
  portOf({ protocol, caller, dialled, dialledPort, callee, port }: Connection): number | undefined {
    if (this.#ports.size === 0 || callee === dialled) return undefined;
    const key = keyOf(protocol, dialled, dialledPort);
    const [own, routes] = [this.#ports.get(key), this.#callers.get(packetCidr(caller))];
    if (own === undefined || routes === undefined) return undefined;
    const isElsewhere = allPortsOf(routes)
      .filter((shares) => dialledKey(shares) === key)
      .flatMap(({ splits }) => splits.flatMap(({ endpoints }) => endpoints))
      .some((each) => each.port === port && packetCidr(each.address) === packetCidr(callee));
    return isElsewhere && !this.#isOwn(callee) ? undefined : own;
  }
}

function dialledKey({ protocol, virtualAddress, servicePort }: PortShares): string {
  return keyOf(L4[protocol], virtualAddress, servicePort);
}

function keyOf(protocol: number, address: string, port: number): string {
  return `${protocol} ${packetCidr(address)} ${port}`;
}
