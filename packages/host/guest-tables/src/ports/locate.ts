/** Decides which guests still have to be found, and which ones the port table cannot close. */
import { type Link, PORT_KINDS, type RouteTable, type Solicitation } from "@ringwall/host-network";
import type { ListedAddress } from "../table/marks.ts";
import { type Learned, learnedPorts } from "./learned.ts";
import { IDENTIFIED_PORTS, portsOf, SHARED_PORTS } from "./port-table.ts";

export interface Locations {
  /** Where to ask for the addresses that have no port of their own. */
  readonly targets: readonly Solicitation[];
  /** By address, why its guest may be open at other addresses. */
  readonly gaps: ReadonlyMap<string, string>;
}

/** Where the guest with some address can be. Both lists are empty if the host routes it. */
export interface Whereabouts {
  readonly candidates: readonly Link[];
  /** Where to ask for it. */
  readonly targets: readonly Solicitation[];
}

/** Returns a function that finds the bridge ports behind which an address can be. */
export function whereabouts(
  links: readonly Link[],
  routes: RouteTable,
): (address: string) => Whereabouts {
  const guestPorts = links.filter(({ kind, bridge }) => bridge && PORT_KINDS.includes(kind));
  const kinds = new Map(links.map(({ name, kind }) => [name, kind]));
  return (address) => {
    // Every interface has a route to the link-local prefix.
    const route = address.startsWith("fe80:") ? undefined : routes.lookUp(address);
    const device = route?.hasGateway === false ? route.device : "";
    const kind = kinds.get(device) ?? "";
    if (PORT_KINDS.includes(kind) || kind === "netkit") return { candidates: [], targets: [] };
    const candidates = guestPorts.filter(({ bridge }) => kind !== "bridge" || bridge === device);
    const asked = new Set(candidates.flatMap(({ bridge }) => bridge ?? []));
    // The bridge's own requests do not reach the guests of a tagged VLAN.
    if (kind === "vlan" && asked.size > 0) asked.add(device);
    return { candidates, targets: [...asked].map((each) => ({ address, device: each })) };
  };
}

export function locateGuests(
  closed: readonly ListedAddress[],
  learned: Learned,
  links: readonly Link[],
  routes: RouteTable,
): Locations {
  const guestPorts = links.filter(({ kind, bridge }) => bridge && PORT_KINDS.includes(kind));
  const find = whereabouts(links, routes);
  const shared = new Set(learnedPorts(learned, SHARED_PORTS));
  const identified = new Set(learnedPorts(learned, IDENTIFIED_PORTS));
  const targets: Solicitation[] = [];
  const gaps = new Map<string, string>();
  for (const guest of closed) {
    const { address } = guest;
    const announced = new Set(learnedPorts(learned, portsOf(guest)));
    const own = guestPorts.filter(({ index }) => announced.has(index));
    const { candidates, targets: asked } = find(address);
    if (candidates.length === 0 || own.some(({ index }) => !shared.has(index))) continue;
    targets.push(...asked);
    const unknown = candidates.find(({ index }) => !identified.has(index) && !shared.has(index));
    if (own[0] !== undefined) {
      gaps.set(
        address,
        `${address} shares the bridge port ${own[0].name} with other MAC addresses, so their traffic ` +
          "and multicast to the guest are not filtered: give the guest a port of its own",
      );
    } else if (unknown !== undefined) {
      const fix = guest.run
        ? "if this lasts, restart the container"
        : "configure the address in the guest, or correct the guests file";
      gaps.set(
        address,
        `${address} does not answer on bridge ${unknown.bridge}, so if the guest is on port ${unknown.name}, ` +
          `it is open at its link-local address: ${fix}`,
      );
    }
  }
  return { targets, gaps };
}
