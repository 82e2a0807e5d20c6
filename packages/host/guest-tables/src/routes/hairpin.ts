import { prefixMatcher } from "@ringwall/addresses";
import {
  isGuestPort,
  type Link,
  listLinks,
  type Netns,
  turnOnHairpin,
} from "@ringwall/host-network";
import { parseEndpoint } from "@ringwall/routes";
import { memoize, type OutboundRoute } from "@ringwall/wire";
import type { GuestLinks } from "../gaps/link-gaps.ts";
import type { GuestBinding, GuestTable } from "../guest-backend.ts";

const endpointAddresses = memoize(({ splits }: OutboundRoute): ReadonlySet<string> => {
  const endpoints = splits.flatMap((split) => split.endpoints);
  return new Set(endpoints.map((text) => parseEndpoint(text).address));
});

function picksItself(address: string, { rules }: GuestBinding): boolean {
  const routes = typeof rules === "object" ? rules.policy.outboundRoutes : [];
  return routes.some((route) => endpointAddresses(route).has(address));
}

/**
 * Turns on hairpin mode on the engines' bridges that have a container whose routes can pick it. No person
 * could, because a container gets a new port at each start. Podman always uses that mode, and so does
 * Docker without its proxy. Never rejects: `findHairpinProblem` reports a port that still lacks it.
 */
export async function allowContainerHairpins(
  { bindings, engine }: GuestTable,
  netns: Netns,
): Promise<void> {
  if (engine === undefined) return;
  const addresses = [...bindings].flatMap(([address, binding]) =>
    binding.run && picksItself(address, binding) ? address : [],
  );
  if (addresses.length === 0) return;
  const networks = engine.networks.filter(({ subnets }) => addresses.some(prefixMatcher(subnets)));
  const lacksMode = (link: Link): boolean =>
    isGuestPort(link) && !link.isHairpin && networks.some(({ bridge }) => bridge === link.bridge);
  await listLinks(netns)
    .then((links) => turnOnHairpin(netns, links.filter(lacksMode)))
    .catch(() => undefined);
}

/**
 * Names a guest that its own routes can pick, but whose bridge cannot send a frame back to it. A pod's port
 * is not known, but all ports of its bridge come from one network plugin.
 */
export function findHairpinProblem(
  { bindings }: GuestTable,
  { links, routes }: Pick<GuestLinks, "links" | "routes">,
  portOf: (address: string) => Link | undefined,
): string | undefined {
  for (const [address, binding] of bindings) {
    if (!picksItself(address, binding)) continue;
    const { workload } = binding;
    const port = links.get(portOf(address)?.name ?? "");
    const bridge = links.get(port?.bridge ?? routes.lookUp(address)?.device ?? "");
    // A promiscuous bridge also passes the frame to the host, which routes it back.
    if (bridge?.kind !== "bridge" || bridge.isPromiscuous) continue;
    const ports = port ? [port] : [...links.values()].filter((each) => each.bridge === bridge.name);
    if (ports.some(({ isHairpin }) => isHairpin)) continue;
    const fix = port
      ? `run \`bridge link set dev ${port.name} hairpin on\``
      : `turn on hairpin mode for the ports of ${bridge.name}`;
    return `calls of ${workload} fail when its route picks ${workload} itself: ${fix}`;
  }
  return undefined;
}
