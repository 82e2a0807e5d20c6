/**
 * Docker containers in the guests file. Only the engine knows their published ports, at which docker-proxy
 * takes calls and repeats them as root. So the host's root user cannot reach one that is enforced.
 */
import type { HostNetwork } from "@ringwall/host-network";
import { familyOf, PORT_L4 } from "@ringwall/nftables";
import { GuestGapKind } from "@ringwall/wire";
import type { AddressGap } from "./address-gap.ts";

const DOCKER_BRIDGE = /^(docker\d+|br-[0-9a-f]{12})$/;
const DOCKER_PORT = /^veth[0-9a-f]{7}$/;

export const LISTED_CONTAINER: AddressGap = {
  kind: GuestGapKind.PROXIED,
  detail:
    "it is a Docker container in the guests file, so calls from its host's root user and through docker-proxy are dropped: admit it with a Containers document instead",
};

/** Returns those of the addresses that are on a bridge of Docker. */
export function onDockerBridges(
  addresses: readonly string[],
  { routes, links, bridges }: HostNetwork,
): string[] {
  const withContainers = new Set(
    links.flatMap(({ name, master }) => (DOCKER_PORT.test(name) && master) || []),
  );
  return addresses.filter((address) => {
    const bridge = routes.lookUp(address)?.device ?? "";
    const isNamedByUser = bridges.get(bridge) === "containers" && withContainers.has(bridge);
    return DOCKER_BRIDGE.test(bridge) || isNamedByUser;
  });
}

/** Returns the rules that drop what may be docker-proxy's call to one of these addresses. */
export function proxyDropRules(addresses: readonly string[]): string[] {
  const fromRoot = `meta l4proto { ${Object.values(PORT_L4).join(", ")} } ct direction original meta skuid 0 fib saddr type local`;
  return addresses.map(
    (address) =>
      `${familyOf(address)} daddr ${address} ${fromRoot} counter drop comment "may be a proxy"`,
  );
}
