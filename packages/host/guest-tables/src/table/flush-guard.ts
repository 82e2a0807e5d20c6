/** The layout of the table that keeps enforced guests closed while their own table is missing. */
import { LOAD_GUARD_SETS } from "@ringwall/host-table";
import {
  type AddressSet,
  type BindingSet,
  baseChain,
  type Chain,
  type ChainHook,
  DIRECTIONS,
  type Direction,
  FAMILIES,
  type Family,
  familyOf,
  GUARD_TABLES,
  GUEST_ESSENTIAL,
  GUEST_HOOKS,
  HOST_TRAFFIC,
  MET_LABELS,
  passLabelled,
  regularChain,
  SetElements,
  type Table,
} from "@ringwall/nftables";
import { memoize, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import { proxyDropRules } from "../gaps/listed-containers.ts";
import { guestQuarantine } from "../quarantine/guest-chains.ts";
import { boundMatch, checkAddress, GUEST_SETS } from "./bindings.ts";
import { resolverRules, unlistedRules } from "./bridge-rules.ts";
import { type CompiledTable, isClosed } from "./compile-table.ts";
import { GUEST_FIELD, outsideChain, passLoopback, rescueRules } from "./fixed-chains.ts";
import type { Perimeter } from "./perimeter.ts";
import { enginePorts, proxyMatches } from "./published-ports.ts";

/** After the guests' chains and their quarantine, and before the source NAT of routes. */
const POSTROUTING: ChainHook = { hook: "postrouting", priority: GUEST_HOOKS.inbound.priority + 2 };
const INPUT: ChainHook = { hook: "input", priority: GUEST_HOOKS.to_host.priority + 2 };

const hasOutboundRules = memoize(({ orderedRules }: WorkloadPolicy): boolean =>
  orderedRules.some(({ direction }) => direction === RuleDirection.OUTBOUND),
);

/**
 * Returns the guard for a table, or undefined if that denies nothing. The table labels every new connection,
 * of guests or not, so a guard that is out of date drops nothing while the table is loaded.
 */
export function compileGuestGuard(table: CompiledTable): Table | undefined {
  const { perimeter, source, options, bindings } = table;
  if (!perimeter.isEnforcing) return undefined;
  const quarantine = guestQuarantine(source, options.natsPorts);
  // A NAT chain costs later packets nothing, but the first one turns on NAT, which only a node surely has.
  const isNode = Boolean(options.ownNamespace) || bindings.values().some(({ isPod }) => isPod);
  return {
    name: GUARD_TABLES.guests,
    addressSets: [
      ...DIRECTIONS.flatMap((direction) => closedSets(table, direction)),
      ...quarantine.addressSets,
      ...(quarantine.chains.length > 0 ? LOAD_GUARD_SETS : []),
    ],
    dynamicSets: [],
    bindingSets: FAMILIES.map((family) => boundSet(table, family)),
    chains: [
      ...DIRECTIONS.flatMap((direction) => directionChains(direction, perimeter)),
      baseChain("postrouting", { ...POSTROUTING, type: isNode ? "nat" : "filter" }, [
        ...passLabelled(`${MET_LABELS.outbound.match} ${MET_LABELS.inbound.match}`),
        ...DIRECTIONS.map((direction) => `jump ${direction} comment "${direction}"`),
      ]),
      ...inputChains(table),
      // These drop the packets of open connections, which keep their labels.
      ...quarantine.chains,
    ],
  };
}

function inputChains({ perimeter, source, bindings }: CompiledTable): Chain[] {
  const published = enginePorts(source.engine).filter(
    ({ address }) => bindings.get(address)?.isClosed,
  );
  const toResolvers = resolverRules(perimeter.bridges);
  const beforeHost = baseChain("resolvers", GUEST_HOOKS.container_input, [
    ...passLabelled(),
    ...toResolvers,
  ]);
  return [
    outsideChain(perimeter),
    // The host's guard spares what these rules label.
    ...(toResolvers.length > 0 ? [beforeHost] : []),
    baseChain("input", INPUT, [
      ...passLabelled(MET_LABELS.outbound.match),
      passLoopback("iif"),
      ...toResolvers,
      // A flush also removes Docker's NAT, and docker-proxy would connect to the container as the host.
      ...proxyMatches(published).map((match) => `${match} counter drop comment "docker-proxy"`),
      ...rescueRules(perimeter),
      'jump outbound comment "outbound"',
    ]),
  ];
}

/** A packet between two guests must return from the chains of both directions. */
function directionChains(direction: Direction, perimeter: Perimeter): Chain[] {
  const field = GUEST_FIELD[direction];
  const spare = (match: string, why: string): string => `${match} return comment "${why}"`;
  const ofHost = direction === "outbound" ? ["fib saddr type local"] : ['oif "lo"', HOST_TRAFFIC];
  const closed = regularChain(`closed_${direction}`, [
    ...(direction === "inbound" ? proxyDropRules(perimeter.withUnknownPorts) : []),
    ...ofHost.map((match) => spare(match, "the host itself")),
    ...FAMILIES.map((family) =>
      spare(`${family} saddr . ${family} daddr @${GUEST_SETS[family]}`, "the guest itself"),
    ),
    ...GUEST_ESSENTIAL[direction].map(({ match, why }) => spare(match, why)),
    'counter drop comment "not evaluated"',
  ]);
  const close = (match: string): string => `${match} goto ${closed.name} comment "closed"`;
  const { closedNetworks, guestBridges, bridges } = perimeter;
  // Only the port table can tell the unlisted addresses of open containers from those of others.
  const privateBridges = bridges.closed.filter(({ open }) => open.length === 0);
  return [
    closed,
    regularChain(direction, [
      spare(MET_LABELS[direction].match, "evaluated"),
      ...FAMILIES.map((family) => close(`${family} ${field} @${closedSet(direction, family)}`)),
      ...FAMILIES.map((family) => spare(boundMatch(family, field), "open guest")),
      ...closedNetworks.map((network) => close(`${familyOf(network)} ${field} ${network}`)),
      ...(direction === "outbound"
        ? unlistedRules(direction, { ...bridges, closed: privateBridges }, closed.name)
        : [...guestBridges, ...privateBridges.map(({ name }) => name)].map((name) =>
            close(`oifname "${name}"`),
          )),
    ]),
  ];
}

function closedSet(direction: Direction, family: Family): string {
  return `closed_${direction}${family === "ip" ? 4 : 6}`;
}

/** Returns the addresses whose rules of one direction can deny a connection. */
function closedSets({ source }: CompiledTable, direction: Direction): AddressSet[] {
  const addresses = [...source.bindings].flatMap(([address, binding]) => {
    const { rules } = binding;
    const hasRules =
      direction === "inbound" || typeof rules === "string" || hasOutboundRules(rules.policy);
    return hasRules && isClosed(binding) ? checkAddress(address) : [];
  });
  return FAMILIES.map((family) => ({
    name: closedSet(direction, family),
    type: family === "ip" ? "ipv4_addr" : "ipv6_addr",
    interval: false,
    elements: SetElements.of(addresses.filter((address) => familyOf(address) === family)),
  }));
}

/** Like the table's own set of bound addresses, without their holders. Nothing lists it. */
function boundSet({ bindings }: CompiledTable, family: Family): BindingSet {
  const addresses = [...bindings.keys()].filter((address) => familyOf(address) === family);
  return {
    name: GUEST_SETS[family],
    declaration: `set ${GUEST_SETS[family]} { typeof ${family} saddr . ${family} daddr; }`,
    entries: new Map(addresses.map((address) => [`${address} . ${address}`, ""])),
    read: () => [],
  };
}
