/** The host as the only caller that its own `SocketMover`s know. */
import { packetCidr } from "@ringwall/addresses";
import { interfaceAddresses } from "@ringwall/host-network";
import type { OutboundRoute, WorkloadPolicy } from "@ringwall/wire";
import { followedRoutes } from "../resets/route-resetter.ts";

const HOST = "host";

export function ofHost(policy: WorkloadPolicy): ReadonlyMap<string, readonly OutboundRoute[]> {
  return new Map([[HOST, followedRoutes(policy)]]);
}

/** Guests dial the same virtual addresses as their host, but can have other routes. */
export function identifyHost(
  hasGuests: boolean | undefined,
): (address: string) => string | undefined {
  if (!hasGuests) return () => HOST;
  const own = new Set(interfaceAddresses().map(packetCidr));
  return (address) => (own.has(packetCidr(address)) ? HOST : undefined);
}
