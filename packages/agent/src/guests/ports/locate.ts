/** Decides which guests still have to be found, and which ones the port table cannot close. */
import type { RouteTable } from "../table/host-links.ts";
import type { ListedAddress } from "../table/marks.ts";
import type { Link } from "./ip-tool.ts";
import { type Learned, learnedPorts } from "./learned.ts";
import { IDENTIFIED_PORTS, PORT_KINDS, portsOf, SHARED_PORTS } from "./port-table.ts";

export interface Locations {
  /** Where to ask for the addresses that have no port of their own. */
  readonly targets: readonly { readonly address: string; readonly device: string }[];
  /** By address, why its guest may be open at other addresses. */
  readonly gaps: ReadonlyMap<string, string>;
}

export function locateGuests(
  closed: readonly ListedAddress[],
  learned: Learned,
  links: readonly Link[],
  routes: RouteTable,
): Locations {
  const guestPorts = links.filter(({ kind, bridge }) => bridge && PORT_KINDS.includes(kind));
  const kinds = new Map(links.map(({ name, kind }) => [name, kind]));
  const shared = new Set(learnedPorts(learned, SHARED_PORTS));
  const identified = new Set(learnedPorts(learned, IDENTIFIED_PORTS));
  const targets: Locations["targets"][number][] = [];
  const gaps = new Map<string, string>();
  for (const guest of closed) {
    const { address } = guest;
    const announced = new Set(learnedPorts(learned, portsOf(guest)));
    const own = guestPorts.filter(({ index }) => announced.has(index));
    // Every interface has a route to the link-local prefix.
    const route = address.startsWith("fe80:") ? undefined : routes.lookUp(address);
    const device = route?.hasGateway === false ? route.device : "";
    const kind = kinds.get(device) ?? "";
    const isRouted = PORT_KINDS.includes(kind);
    if (isRouted || own.some(({ index }) => !shared.has(index))) continue;
    const candidates = guestPorts.filter(({ bridge }) => kind !== "bridge" || bridge === device);
    const asked = new Set(candidates.flatMap(({ bridge }) => bridge ?? []));
    // The bridge's own requests do not reach the guests of a tagged VLAN.
    if (kind === "vlan" && asked.size > 0) asked.add(device);
    for (const each of asked) targets.push({ address, device: each });
    const unknown = candidates.find(({ index }) => !identified.has(index) && !shared.has(index));
    if (own[0] !== undefined) {
      gaps.set(
        address,
        `${address} shares the bridge port ${own[0].name} with other MAC addresses, so their traffic ` +
          "and multicast to the guest are not filtered: give the guest a port of its own",
      );
    } else if (unknown !== undefined) {
      gaps.set(
        address,
        `${address} does not answer on bridge ${unknown.bridge}, so if the guest is on port ${unknown.name}, ` +
          "it is open at its link-local address: configure the address in the guest, or correct the guests file",
      );
    }
  }
  return { targets, gaps };
}
