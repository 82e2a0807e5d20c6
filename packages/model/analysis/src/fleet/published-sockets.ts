/** Says which container a call to a host's port reaches, for `explain`, connection tests and flows. */
import { isIpv6 } from "@ringwall/addresses";
import {
  isWildcardAddress,
  listeningAddresses,
  type PublishedPortSpec,
  type WorkloadSpec,
} from "@ringwall/policy";
import { hostRoute } from "../connections/address-classes.ts";

/** A published port. The kernel or docker-proxy carries a call, and the same inbound rules decide it. */
export interface PublishedSocket extends PublishedPortSpec {
  readonly container: string;
  /** The addresses of the host at which other machines call it. */
  readonly routes: readonly string[];
  /** Set if it listens only at this address of a bridge, which only the host and its guests can call. */
  readonly bridgeRoute: string | undefined;
}

/** Returns the ports that a host publishes for these containers. */
export function publishedSockets(
  host: WorkloadSpec | undefined,
  containers: readonly { id: string; publishedPorts: readonly PublishedPortSpec[] }[] = [],
): PublishedSocket[] {
  return containers.flatMap(({ id, publishedPorts }) =>
    publishedPorts.map((published) => ({
      ...published,
      container: id,
      routes: listeningAddresses(published, host).flatMap((each) => hostRoute(each) ?? []),
      bridgeRoute: host?.bridgeAddresses?.includes(published.hostAddress)
        ? hostRoute(published.hostAddress)
        : undefined,
    })),
  );
}

/** True if a port takes the calls to this address of its host, which may be that of a bridge. */
export function listensAt({ hostAddress }: PublishedPortSpec, route: string): boolean {
  return isWildcardAddress(hostAddress)
    ? isIpv6(route) === isIpv6(hostAddress)
    : route === hostRoute(hostAddress);
}

/** Returns the sockets that a caller tries: those of its own IP versions, or all if there is none. */
export function dialledBy<Socket extends PublishedSocket>(
  ipVersions: readonly number[],
  sockets: readonly Socket[],
): readonly Socket[] {
  const alike = sockets.filter(({ hostAddress }) => ipVersions.includes(ipVersionOf(hostAddress)));
  return alike.length > 0 ? alike : sockets;
}

export function ipVersionOf(address: string): 4 | 6 {
  return isIpv6(address) ? 6 : 4;
}
