import { isIpv6, packetCidr } from "@ringwall/addresses";
import { rowProblem } from "@ringwall/endpointmeta";
import {
  type CheckSpec,
  checkOfRow,
  endpointState,
  HEALTHS,
  type Health,
  Isolation,
  isHealth,
  isLocalAddress,
  publishedAddresses,
  type RowSpec,
  rowAddresses,
  type SliceRow,
  type WorkloadSpec,
} from "@ringwall/policy";
import type { Endpoint } from "@ringwall/routes";
import { PortClass, Protocol, protocolName } from "@ringwall/wire";

/** An address at which callers reach a row. */
export interface ServedAddress {
  readonly address: string;
  readonly health: Health;
  /** Set if `address` is the host's. Its `hostPort` leads to this one socket of the guest. */
  readonly published?: Pick<Endpoint, "protocol" | "address" | "port"> & {
    readonly hostPort: number;
  };
  /** Set for another host's local address, which callers may have a route to. */
  readonly isForeign?: true;
}

/** A valid service row, with the addresses that routes may use. */
export interface ServedRow {
  readonly row: RowSpec;
  readonly addresses: readonly ServedAddress[];
  readonly check?: CheckSpec | undefined;
}

/** The service rows that a workload serves. */
interface Served {
  readonly rows: readonly ServedRow[];
  /** Number of invalid rows and addresses that were skipped. */
  readonly skipped: number;
}

/** A port that callers dial, and where it leads on the workload. */
export type ServedPort = Pick<Endpoint, "protocol" | "servicePort" | "port">;

/**
 * Returns a workload's valid rows, each without the addresses that no route may use. With `afar`, they
 * are for callers on other hosts than the guest's `host`.
 */
export function readServed(
  spec: WorkloadSpec,
  isolation: Isolation = Isolation.NONE,
  afar?: { readonly host: WorkloadSpec | undefined },
): Served {
  const rows: ServedRow[] = [];
  let skipped = 0;
  for (const row of spec.rows) {
    if (rowProblem(row) !== "") {
      skipped += 1;
      continue;
    }
    const addresses: ServedAddress[] = [];
    for (const text of rowAddresses(spec, row)) {
      const address = bareAddress(text);
      if (address === undefined) {
        if (spec.presence === "live" && row.weight !== 0) skipped += 1;
        continue;
      }
      const health = endpointState(spec, row, text, isolation);
      if (!isHealth(health)) continue;
      if (afar === undefined || !isLocalAddress(spec, text)) addresses.push({ address, health });
      else if (spec.local?.mayBeRouted) addresses.push({ address, health, isForeign: true });
      else {
        const open = publishedSockets(spec, row, text, afar.host).filter(
          (socket) => !isolation.addresses.has(packetCidr(socket.address)),
        );
        addresses.push(...open.map((socket) => ({ ...socket, health })));
      }
    }
    rows.push({ row, addresses, check: checkOfRow(spec, row) });
  }
  return { rows, skipped };
}

/** Returns the row of an EndpointSlice's address, without that address if no route may use it. */
export function servedSlice({ row, state }: SliceRow): ServedRow {
  return { row, addresses: isHealth(state) ? [{ address: row.address, health: state }] : [] };
}

/** Returns the host's sockets that lead to a row's ports at one local address. */
function publishedSockets(
  { local }: WorkloadSpec,
  row: RowSpec,
  address: string,
  host: WorkloadSpec | undefined,
): Pick<ServedAddress, "address" | "published">[] {
  const served = servedPorts(row);
  return (local?.publishedPorts ?? []).flatMap((each) => {
    const { port, hostPort, addresses, hostAddress } = each;
    const own = served.find(
      (one) => one.port === port && one.protocol === protocolName(each.protocol),
    );
    if (!own || !addresses.includes(address) || isIpv6(hostAddress) !== isIpv6(address)) return [];
    const published = { protocol: own.protocol, address, port, hostPort };
    return publishedAddresses(each, host)
      .flatMap((text) => bareAddress(text) ?? [])
      .map((outer) => ({ address: outer, published }));
  });
}

/** Returns the local addresses of some guests, in the form of a ServedAddress. */
export function localAddressesOf(guests: readonly WorkloadSpec[]): ReadonlySet<string> {
  const listed = guests.flatMap(({ local }) => local?.addresses ?? []);
  return new Set(listed.flatMap((text) => bareAddress(text) ?? []));
}

/** Removes the foreign addresses that the caller's host has `taken` for its own guests. */
export function withoutTaken(served: ServedRow, taken: ReadonlySet<string>): ServedRow {
  const addresses = served.addresses.filter((each) => !each.isForeign || !taken.has(each.address));
  return { ...served, addresses };
}

/** Returns the health of a row's best address. Undefined if routes may use none. */
export function healthOf({ addresses }: ServedRow): Health | undefined {
  return HEALTHS.find((wanted) => addresses.some(({ health }) => health === wanted));
}

/** Returns the ports that callers can dial: the row's mappings, and its other ports as they are. */
export function servedPorts(row: RowSpec): ServedPort[] {
  const ports = new Map<string, ServedPort>();
  const add = (isUdp: boolean, servicePort: number, port: number) => {
    const protocol = isUdp ? "udp" : "tcp";
    if (isPort(servicePort) && isPort(port))
      ports.set(`${protocol}/${servicePort}`, { protocol, servicePort, port });
  };
  for (const port of [row.port, ...row.ports])
    add(row.portClasses[port] === PortClass.UDP, port, port);
  for (const { protocol, servicePort, port } of row.servicePorts ?? []) {
    if (protocol === Protocol.TCP || protocol === Protocol.UDP)
      add(protocol === Protocol.UDP, servicePort, port);
  }
  return [...ports.values()];
}

function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535;
}

/** Returns the canonical form of a bare address, or undefined if `text` is not one. */
function bareAddress(text: string): string | undefined {
  if (text.includes("/")) return undefined;
  const route = packetCidr(text);
  return /\/(32|128)$/.test(route) ? route.slice(0, route.indexOf("/")) : undefined;
}
