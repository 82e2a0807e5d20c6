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
    })),
  );
}

/** True if a port takes the calls to this address of its host, which may be that of a bridge. */
export function listensAt({ hostAddress }: PublishedPortSpec, route: string): boolean {
  return isWildcardAddress(hostAddress)
    ? isIpv6(route) === isIpv6(hostAddress)
    : route === hostRoute(hostAddress);
}
