/** The rules for the host's ports that lead to containers. */
import { formatIp, parseIp } from "@ringwall/addresses";
import { NFPROTO } from "@ringwall/host-table";
import {
  type AddressSet,
  baseChain,
  type Chain,
  DIALLED_PORT,
  DIRECT_CALL,
  FAMILIES,
  familyOf,
  GUEST_HOOKS,
  LEFT_TO_GUEST,
  OWN_ENDPOINT_LABELS,
  PORT_L4,
  ROUTE_PRIORITIES,
  regularChain,
  SetElements,
} from "@ringwall/nftables";
import { type PortProtocolName, portProtocolName, RuleAction } from "@ringwall/wire";
import type { EngineLayout } from "../guest-backend.ts";

/** A port of the host that leads to a container, and at which docker-proxy may listen. Addresses are canonical. */
export interface EnginePort {
  readonly protocol: PortProtocolName;
  /** One of `ANY_ADDRESS` for a whole family. */
  readonly hostAddress: string;
  readonly hostPort: number;
  /** The container's address and port. */
  readonly address: string;
  readonly port: number;
}

/** The wildcard address of each family. */
const ANY_ADDRESS = { ip: "0.0.0.0", ip6: "::" } as const;

/** The sets of the enforced addresses that an engine's ports lead to. */
export const PUBLISHED_SETS = { ip: "published4", ip6: "published6" } as const;

const PICKED = OWN_ENDPOINT_LABELS.picked.match;
const ROUTED_CHAIN = "container_routed";

/** Returns the canonical form of an address, or undefined for any other value. */
function toAddress(text: unknown): string | undefined {
  const groups = typeof text === "string" ? parseIp(text) : undefined;
  return groups && formatIp(groups);
}

/** True for a number that a packet can have as its port. */
function isPort(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value > 0 && value <= 0xffff;
}

/** True for one of `ANY_ADDRESS`. */
function isWildcard(address: string): boolean {
  return address === ANY_ADDRESS[familyOf(address)];
}

/** Returns one entry for each port and container address. A host address in doubt counts as all. */
export function enginePorts(engine: EngineLayout | undefined): EnginePort[] {
  return (engine?.publishedPorts ?? []).flatMap(({ hostPort, port, addresses, ...listed }) => {
    const protocol = portProtocolName(listed.protocol);
    if (protocol === undefined || !isPort(hostPort) || !isPort(port)) return [];
    const own = toAddress(listed.hostAddress);
    return (own === undefined ? Object.values(ANY_ADDRESS) : [own]).flatMap((hostAddress) =>
      addresses
        .flatMap((each) => toAddress(each) ?? [])
        .map((address) => ({ protocol, hostAddress, hostPort, port, address })),
    );
  });
}

/** Returns alternative matches for an untranslated packet for one of these ports, or for its reply. */
export function proxyMatches(
  ports: readonly EnginePort[],
  host: "callee" | "replier" = "callee",
): string[] {
  const [addressField, portField] = host === "callee" ? ["daddr", "dport"] : ["saddr", "sport"];
  const groups = Map.groupBy(ports, ({ protocol, hostAddress }) => {
    const family = familyOf(hostAddress);
    const destination = isWildcard(hostAddress)
      ? `meta nfproto ${NFPROTO[family]}`
      : `${family} ${addressField} ${hostAddress}`;
    return `${destination} ${protocol} ${portField}`;
  });
  return Array.from(groups, ([match, own]) => {
    const numbers = [...new Set(own.map(({ hostPort }) => hostPort))].sort((a, b) => a - b);
    return `${match} { ${numbers.join(", ")} }`;
  }).sort();
}

/**
 * These count as allow sets, so the planner takes an address out before its guest stops being enforced,
 * and puts it in only once it is. At each step of an update, the host's or the guest's rules decide.
 */
export function publishedSets(enforced: readonly string[]): AddressSet[] {
  const addresses = enforced.toSorted();
  return FAMILIES.map((family) => ({
    name: PUBLISHED_SETS[family],
    type: family === "ip" ? "ipv4_addr" : "ipv6_addr",
    interval: false,
    elements: SetElements.of(addresses.filter((address) => familyOf(address) === family)),
    action: RuleAction.ALLOW,
  }));
}

/**
 * Returns the chains that label new calls through these ports. If the guest's rules drop such a packet,
 * the kernel discards its conntrack entry with the label. `isEndpoint` means that a route can pick this host.
 */
export function publishedChains(enforced: readonly EnginePort[], isEndpoint: boolean): Chain[] {
  const ports = enforced.filter(
    ({ address, hostAddress }) => familyOf(address) === familyOf(hostAddress),
  );
  const labelling = ports.map((each) => {
    const { hostAddress, hostPort } = each;
    const family = familyOf(hostAddress);
    const dialled = isWildcard(hostAddress) ? "" : ` ct original ${family} daddr ${hostAddress}`;
    return `${containerMatch(each)} ${DIALLED_PORT} ${hostPort}${dialled} ${LEFT_TO_GUEST.set} accept comment "published"`;
  });
  const isRouted = isEndpoint && ports.length > 0;
  const forward = baseChain("container_forward", GUEST_HOOKS.container_forward, [
    'ct status confirmed accept comment "not new"',
    ...FAMILIES.map(
      (family) =>
        `${DIRECT_CALL.match} ${family} daddr @${PUBLISHED_SETS[family]} ${LEFT_TO_GUEST.set} comment "direct"`,
    ),
    'ct status & dnat == 0 accept comment "not translated"',
    ...(isRouted ? [`${PICKED} goto ${ROUTED_CHAIN} comment "routed"`] : []),
    ...FAMILIES.map(
      (family) => `${family} daddr != @${PUBLISHED_SETS[family]} accept comment "not enforced"`,
    ),
    ...distinct(labelling),
  ]);
  return [...(isRouted ? routedChains(ports) : []), forward];
}

/**
 * The conntrack entry of a routed call lacks the host's address and port, so the call is labelled before the
 * engine translates it. A label cannot be taken back, so a labelled call that goes elsewhere is dropped.
 */
function routedChains(ports: readonly EnginePort[]): Chain[] {
  const drop = (match: string) =>
    `${LEFT_TO_GUEST.match} ${match}counter drop comment "not published"`;
  return [
    regularChain(ROUTED_CHAIN, [
      ...FAMILIES.map((family) => drop(`${family} daddr != @${PUBLISHED_SETS[family]} `)),
      ...distinct(ports.map((each) => `${containerMatch(each)} accept comment "published"`)),
      drop(""),
    ]),
    baseChain(
      "container_ports",
      { type: "nat", hook: "prerouting", priority: ROUTE_PRIORITIES.containerPorts },
      proxyMatches(ports).map(
        (match) => `${PICKED} ${match} ${LEFT_TO_GUEST.set} comment "published"`,
      ),
    ),
  ];
}

function containerMatch({ address, protocol, port }: EnginePort): string {
  return `${familyOf(address)} daddr ${address} meta l4proto ${PORT_L4[protocol]} th dport ${port}`;
}

function distinct(rules: readonly string[]): string[] {
  return [...new Set(rules)].sort();
}
