/**
 * The layout of the table that binds bridge ports to guests, and closes a bridged guest's unlisted
 * addresses. For the latter, the kernel itself learns where each guest is attached.
 */

import { PORT_KINDS } from "@ringwall/host-network";
import {
  type AddressSet,
  BRIDGE_ESSENTIAL,
  baseChain,
  type Chain,
  type Direction,
  type DynamicSet,
  FAMILIES,
  familyOf,
  regularChain,
  SetElements,
  type Table,
} from "@ringwall/nftables";
import { DROP_COUNTERS } from "../sources/drop-counters.ts";
import type { Bindings } from "../table/bindings.ts";
import { GROUP_FRAME, type ListedAddress, listedAddresses, TO_HOST_MARK } from "../table/marks.ts";
import { NO_VM_PARTS, type VmRules, vmParts } from "../vms/vm-rules.ts";
import { bindingChains, CHECK_SOURCE_RULE, OWN_SOURCE_RULES, TAGS } from "./binding-chains.ts";
import {
  BOUND_SETS,
  CLAIMS,
  mayUse,
  OWN_SETS,
  PINNED_SETS,
  type PortBinding,
  pinnedSets,
  portAddressSets,
  portBindingSets,
} from "./binding-sets.ts";
import { heldParts } from "./held-packets.ts";
import { dropExceptDiscovery, type OpenPortRules, openPortRules } from "./open-ports.ts";

export const PORT_TABLE = "bridge ringwall_ports";

/** A compiled port table. */
export interface PortTable extends Table {
  readonly listed: readonly ListedAddress[];
  /** The dynamic sets in which the kernel learns where the listed guests are. */
  readonly learnedSets: readonly DynamicSet[];
  readonly bindsPorts: boolean;
  /** Absent if it has no rules for VMs. */
  readonly vms: VmRules | undefined;
  /** The subnets whose unlisted addresses it closes at all ports but those of open containers. */
  readonly guarded: readonly string[];
  /** True if it lets a port send from a bound address. */
  mayUse(port: number, address: string): boolean;
}

/** A station is a MAC address on a port. */
const SENDER = "iif . ether saddr";
const RECEIVER = "oif . ether daddr";
const MAX_STATIONS_PER_ADDRESS = 1024;
const MAX_ELEMENTS = 16_384;
/** Without this match, nft checks the EtherType on the wire, and so misses VLAN-tagged frames. */
const ARP = "meta protocol arp";
const UNASSIGNED_IPV4 = ["0.0.0.0", "169.254.0.0/16"];

/** The set of ports on which several MAC addresses have recently been seen. */
export const SHARED_PORTS = "shared";
/** The set of ports on which a machine has announced a listed address, or any assigned IPv4 address. */
export const IDENTIFIED_PORTS = "identified";

/** The set of ports whose frames from a bound address have had a VLAN tag on the bridge in the last hour. */
export const TAGGED_PORTS = "tagged";

/** Every key starts with a port. */
const COMMON_SETS = [
  learnedSet("stations", SENDER, MAX_ELEMENTS),
  learnedSet(IDENTIFIED_PORTS, "iif", MAX_ELEMENTS),
  learnedSet("aliases", "iif . ip saddr", MAX_ELEMENTS, "1h"),
  learnedSet(TAGGED_PORTS, "iif", MAX_ELEMENTS, "1h"),
  learnedSet("active", "iif", MAX_ELEMENTS, "5m"),
  learnedSet("first_senders", SENDER, MAX_ELEMENTS, "5m"),
  learnedSet(SHARED_PORTS, "iif", MAX_ELEMENTS, "5m"),
];

/** A packet that adds to an address's own sets adds to one of these too. */
export const COMMON_SET_NAMES: readonly string[] = COMMON_SETS.map(({ name }) => name);

/** Returns the name of the set of ports on which an address has been announced. */
export function portsOf({ id }: ListedAddress): string {
  return `ports_${id}`;
}

function stationsOf({ id }: ListedAddress): string {
  return `stations_${id}`;
}

/**
 * Compiles the table. Listed guests are located in every mode, so that enforcement takes effect at once.
 * Without `binding`, any port may use any address.
 */
export function compilePortTable(
  bindings: Bindings,
  binding?: PortBinding,
  vms?: VmRules,
): PortTable {
  const listed = listedAddresses(bindings);
  const closed = listed.filter(({ isClosed }) => isClosed);
  // Pods have no unlisted addresses, so their frames are spared the hooks that close those.
  const closesUnlisted = listed.length > 0 || binding === undefined || vms !== undefined;
  const ofVms = vms ? vmParts(vms) : NO_VM_PARTS;
  const pinned = binding && listed.some(({ run }) => run) ? pinnedSets(binding) : [];
  const learnedSets = [
    ...COMMON_SETS,
    ...listed.flatMap((each) => [
      learnedSet(stationsOf(each), SENDER, MAX_STATIONS_PER_ADDRESS),
      learnedSet(portsOf(each), "iif", MAX_STATIONS_PER_ADDRESS),
    ]),
  ];
  const bound = FAMILIES.map(
    (family): AddressSet => ({
      name: BOUND_SETS[family],
      type: family === "ip" ? "ipv4_addr" : "ipv6_addr",
      interval: false,
      elements: SetElements.of([...bindings.keys()].filter((each) => familyOf(each) === family)),
    }),
  );
  const guarded = binding?.guarded ?? [];
  const open = openPortRules(guarded);
  const held = heldParts(guarded);
  const sourceRules = [
    ...OWN_SOURCE_RULES,
    ...held.rules,
    ...open.beforeChecks,
    CHECK_SOURCE_RULE,
    ...open.afterChecks,
  ];
  return {
    name: PORT_TABLE,
    guarded,
    mayUse: (port, address) => binding === undefined || mayUse(bindings, binding, port, address),
    listed,
    learnedSets,
    bindsPorts: binding !== undefined,
    vms,
    addressSets: [...bound, ...(binding ? portAddressSets(binding) : []), ...pinned],
    dynamicSets: [...learnedSets, ...(binding ? [...CLAIMS, ...DROP_COUNTERS] : [])],
    bindingSets: [...(binding ? portBindingSets(bindings, binding) : []), ...ofVms.sets],
    chains: [
      ...ofVms.chains,
      ...(binding ? bindingChains(bindings, binding, pinned.length > 0) : []),
      ...(closesUnlisted
        ? [
            ...learningChains(listed),
            unlistedSource(),
            ...inboundChains(closed, pinned.length > 0, open, ofVms.toPort),
          ]
        : []),
      ...held.chains,
      regularChain("from_port", [
        ...ofVms.fromPort,
        ...(binding ? sourceRules : []),
        ...(closesUnlisted ? outboundRules(closed) : []),
      ]),
      // Before br_netfilter (0), which tracks and translates the packet.
      baseChain(
        "prerouting",
        { hook: "prerouting", priority: -200 },
        PORT_KINDS.map((kind) => `meta iifkind "${kind}" goto from_port comment "guest port"`),
      ),
    ],
  };
}

/** Only ARP and neighbour discovery count, because a router also sends packets with a guest's address. */
function learningChains(listed: readonly ListedAddress[]): Chain[] {
  const locate = (each: ListedAddress) =>
    `${familyOf(each.address) === "ip" ? `${ARP} arp saddr ip` : "ip6 saddr"} ${each.address} ` +
    `add @${stationsOf(each)} { ${SENDER} } add @${portsOf(each)} { iif } ` +
    `goto located comment "${each.holder}"`;
  const identify = `add @${IDENTIFIED_PORTS} { iif }`;
  const keepFirst = `update @first_senders { ${SENDER} } update @active { iif } return`;
  return [
    regularChain("located", [`add @stations { ${SENDER} } ${identify} comment "guest"`]),
    regularChain("announcement", [
      ...listed.map(locate),
      ...UNASSIGNED_IPV4.map((each) => `${ARP} arp saddr ip ${each} return comment "no address"`),
      `${ARP} ${identify} comment "other address"`,
      `${ARP} ${SENDER} @stations iif != @${SHARED_PORTS} update @aliases { iif . arp saddr ip } comment "alias"`,
    ]),
    regularChain("count_senders", [
      `${SENDER} @first_senders ${keepFirst} comment "same sender"`,
      `iif != @active ${keepFirst} comment "first sender"`,
      `update @${SHARED_PORTS} { iif } comment "another sender"`,
    ]),
  ];
}

function unlistedSource(): Chain {
  return regularChain("unlisted_source", [
    ...essentialRules("outbound"),
    // Only conntrack can tell a reply to the host, so the guests' table decides.
    `meta pkttype host ip6 saddr fe80::/10 ip6 daddr fe80::/10 meta mark set ${TO_HOST_MARK} accept comment "to the host"`,
    ...dropRules("iif", "saddr"),
  ]);
}

function outboundRules(closed: readonly ListedAddress[]): string[] {
  return [
    `icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 jump announcement comment "neighbour discovery"`,
    ...boundRules("saddr"),
    'jump count_senders comment "senders"',
    `${ARP} goto announcement comment "ARP"`,
    ...stationRules(SENDER, closed, "unlisted_source"),
  ];
}

function inboundChains(
  closed: readonly ListedAddress[],
  hasPinned: boolean,
  open: OpenPortRules,
  toVms: readonly string[],
): Chain[] {
  // A container that reuses an address may get its MAC address too, and so datagrams without any ARP.
  const pinned = (hasPinned ? FAMILIES : []).flatMap((family) =>
    dropExceptDiscovery(
      family,
      `${family} daddr @${PINNED_SETS[family]} oif . ${family} daddr != @${OWN_SETS[family]}`,
      "another container",
    ),
  );
  const onPort = (each: ListedAddress, rule: string) =>
    `oif @${portsOf(each)} ${rule} comment "${each.holder}"`;
  return [
    regularChain("unlisted_destination", [
      ...essentialRules("inbound"),
      ...dropRules("oif", "daddr"),
    ]),
    regularChain("to_group", [
      'meta protocol != ip meta protocol != ip6 accept comment "not IP"',
      `oif @${SHARED_PORTS} accept comment "shared port"`,
      ...essentialRules("inbound"),
      // br_netfilter may be off for a family in which the guest has no address, so those are dropped here.
      ...closed.map((each) =>
        onPort(each, `meta protocol ${familyOf(each.address)} meta mark set ${each.mark} accept`),
      ),
      ...closed.map((each) => onPort(each, "counter drop")),
    ]),
    regularChain("to_port", [
      ...boundRules("daddr"),
      `${GROUP_FRAME} goto to_group comment "group"`,
      ...stationRules(RECEIVER, closed, "unlisted_destination"),
    ]),
    regularChain(
      "note_tagged",
      FAMILIES.map(
        (family) =>
          `meta protocol ${family} ${family} saddr @${BOUND_SETS[family]} update @${TAGGED_PORTS} { iif } comment "VLAN"`,
      ),
    ),
    // After br_netfilter (-1), so that other programs' forward rules never see the mark.
    baseChain("forward", { hook: "forward", priority: 200 }, [
      `ether type ${TAGS} jump note_tagged comment "VLAN"`,
      ...toVms,
      ...pinned,
      ...open.forward,
      `oif @${IDENTIFIED_PORTS} goto to_port comment "guest port"`,
    ]),
    // Routed packets pass this hook too, but none of them has a link-local source.
    baseChain("output", { hook: "output", priority: 200 }, [
      ...pinned,
      ...open.output,
      'ip6 saddr fe80::/10 accept comment "the host itself"',
      ...toVms,
      `${RECEIVER} @stations goto to_port comment "guest"`,
    ]),
  ];
}

/** Returns the rules that give a verdict for a packet whose address in `field` is bound. */
export function boundRules(field: "saddr" | "daddr", verdict = "accept"): string[] {
  return FAMILIES.map(
    (family) => `${family} ${field} @${BOUND_SETS[family]} ${verdict} comment "bound address"`,
  );
}

function stationRules(station: string, closed: readonly ListedAddress[], target: string): string[] {
  return [
    `${station} != @stations accept comment "no guest"`,
    ...closed.map(
      (each) => `${station} @${stationsOf(each)} goto ${target} comment "${each.holder}"`,
    ),
  ];
}

/** Other IPv4 addresses pass: they belong to the machines for which a guest routes. */
function dropRules(port: "iif" | "oif", field: "saddr" | "daddr"): string[] {
  return [
    "meta protocol ip6",
    ...[...UNASSIGNED_IPV4, "224.0.0.0/3"].map((each) => `ip ${field} ${each}`),
    `${port} . ip ${field} @aliases`,
  ].map((match) => `${match} counter drop comment "unlisted address"`);
}

function essentialRules(direction: Direction): string[] {
  return BRIDGE_ESSENTIAL[direction].map(({ match, why }) => `${match} accept comment "${why}"`);
}

function learnedSet(name: string, key: string, size: number, timeout?: string): DynamicSet {
  const flags = timeout === undefined ? "dynamic" : `dynamic, timeout; timeout ${timeout}`;
  return { name, declaration: `set ${name} { typeof ${key}; size ${size}; flags ${flags}; }` };
}
