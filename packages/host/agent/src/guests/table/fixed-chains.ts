/** The chains around the guests' rules. */

import {
  baseChain,
  type Chain,
  connectionRules,
  DIRECTIONS,
  type Direction,
  FAMILIES,
  familyOf,
  GUEST_ESSENTIAL,
  GUEST_HOOKS,
  GUEST_LABELS,
  HOST_TRAFFIC,
  inexpressible,
  LABEL_BEFORE_NAT,
  LABEL_HANDSHAKE,
  regularChain,
  TO_GUEST,
  TO_RESOLVER,
  TO_SERVICE,
  UNTRACKED_DNS_ANSWERS,
} from "@ringwall/nftables";
import { EnforcementMode } from "@ringwall/wire";
import { logRules, modeRule } from "../../host-table/denial-rules.ts";
import { MODE_COMMENTS, OUTBOUND_MODE_COMMENTS } from "../../host-table/ruleset.ts";
import { UNROUTED_CHAIN, unroutedChains } from "../sources/reverse-path.ts";
import type { SourceSettings } from "../sources/source-settings.ts";
import { tunnelChains, tunnelRules } from "../sources/tunnel-guard.ts";
import { type Bindings, boundMatch, GUEST_SETS, mapName } from "./bindings.ts";
import { FROM_DHCP_CLIENT, RENEWAL_CHAIN } from "./dhcp.ts";
import {
  bridgeChains,
  type EngineBridges,
  newBridgeRules,
  UNLISTED_CHAIN,
} from "./engine-bridges.ts";
import { ANY_SOURCE_MARK, MARK_MAP, MARKED_GROUP_FRAME, TO_HOST_MARK } from "./marks.ts";
import {
  checkRepliesRule,
  checkReplyChain,
  PASS_DENIED_REPLY,
  PASS_REPLY,
  REVERSED_CHAIN,
  reversedPrologue,
} from "./reversed.ts";
import { type RemoteLinks, settleChains, settledRule, settleRule } from "./settled.ts";

/** The settings that shape the fixed chains. */
export interface Perimeter extends RemoteLinks {
  /** True if any guest can be denied traffic. Otherwise the table drops nothing at all. */
  readonly isEnforcing: boolean;
  /** Prefixes in which an address without a binding is closed. */
  readonly closedNetworks: readonly string[];
  /** Bridges that serve only `closedNetworks`. */
  readonly guestBridges: readonly string[];
  /** Present if kube-proxy uses IPVS. Every other local address then belongs to a Service. */
  readonly ipvs?: { readonly ownAddresses: readonly string[] } | undefined;
  readonly sources: SourceSettings;
  readonly bridges: EngineBridges;
}

/** The field that holds the guest's own address. */
export const GUEST_FIELD = { outbound: "saddr", inbound: "daddr" } as const;

/** `HOST_TRAFFIC` misses the segments that no process owns, such as a reset or the last ACK. */
const HOST_DNS_SEGMENT = `${UNTRACKED_DNS_ANSWERS.tcp} fib saddr type local`;

/** The kinds of interface that routed guests have. */
const GUEST_LINKS = ['"veth"', '"netkit"', '"tun" meta iiftype ether'].map(
  (kind) => `meta iifkind ${kind}`,
);

const MODE_NAMES = new Map<EnforcementMode, string>([
  [EnforcementMode.ENFORCED, "enforced"],
  [EnforcementMode.SIMULATION, "simulation"],
  [EnforcementMode.VISIBILITY, "visibility"],
]);

/** The base chain whose rules have comments only in an enforcing table. Every release tells them apart by that. */
export const SOURCES_CHAIN = "sources";

/** Returns the name of the chain that handles a denied packet. Throws for an unknown mode. */
export function deniedChain(direction: Direction, mode: EnforcementMode): string {
  const name = MODE_NAMES.get(mode);
  if (name === undefined) throw inexpressible(`mode ${mode} is not known to this agent`);
  return `denied_${direction}_${name}`;
}

/** Returns the name of the chain for a guest that has no policy yet. */
export function waitingChain(direction: Direction, rules: "open" | "closed"): string {
  return rules === "open" ? "unfiltered" : `closed_${direction}`;
}

/** Returns the rules that precede a policy's own. */
export function bodyPrologue(direction: Direction): string[] {
  return [
    ...(direction === "outbound" ? [`jump ${RENEWAL_CHAIN.name} comment "DHCP"`] : []),
    ...connectionRules(GUEST_LABELS[direction], "established"),
    ...reversedPrologue(direction),
    jumpToExempt(direction),
  ];
}

/** Returns all fixed chains, each before the chains that refer to it. */
export function fixedChains(
  perimeter: Perimeter,
  bindings: Bindings,
  logPerSecond: number | undefined,
): Chain[] {
  const { sources, bridges } = perimeter;
  return [
    ...(perimeter.isEnforcing ? sourceChains(perimeter, bindings) : []),
    regularChain("unfiltered", ['accept comment "no policy yet"']),
    RENEWAL_CHAIN,
    REVERSED_CHAIN,
    ...DIRECTIONS.flatMap((direction) => [
      regularChain(`exempt_${direction}`, exemptRules(direction, perimeter)),
      ...deniedChains(direction, bridges, logPerSecond),
      regularChain(waitingChain(direction, "closed"), [
        PASS_REPLY,
        jumpToExempt(direction),
        ...logRules(`guest ${direction} without a policy`, logPerSecond),
        'counter drop comment "no policy"',
      ]),
      ...bridgeChains(direction, bridges, waitingChain(direction, "closed")),
      regularChain(`unbound_${direction}`, unboundRules(direction, perimeter)),
      ...(direction === "outbound"
        ? [regularChain("dhcp_client", lookupRules(direction, bridges))]
        : []),
      checkReplyChain(direction, lookupRules(direction, bridges)),
      ...settleChains(direction, perimeter, guestMatches("daddr", perimeter)),
      guestChain(
        direction,
        dispatchRules(
          direction,
          bridges,
          direction === "outbound" ? tunnelRules(sources, direction) : [],
          [settleRule(direction)],
        ),
      ),
    ]),
    ...(perimeter.ipvs ? [guestChain("services", serviceRules(perimeter.ipvs.ownAddresses))] : []),
    guestChain("to_host", dispatchRules("outbound", bridges, tunnelRules(sources, "to_host"), [])),
    guestChain("from_host", fromHostRules(perimeter)),
    guestChain(SOURCES_CHAIN, [
      LABEL_BEFORE_NAT,
      ...(perimeter.isEnforcing ? sourceRules(perimeter, bindings) : []),
    ]),
  ];
}

function sourceChains(perimeter: Perimeter, bindings: Bindings): Chain[] {
  const { sources, closedNetworks } = perimeter;
  return [
    ...unroutedChains(sources, bindings, closedNetworks),
    ...tunnelChains(sources, bindings, {
      from: [...guestMatches("saddr", perimeter), ...guestInterfaces(perimeter)],
      to: closedNetworks.map((network) => `${familyOf(network)} daddr ${network}`),
    }),
    regularChain("link_local", [
      'ct state established,related ct direction reply accept comment "established"',
      ...essentialRules("outbound"),
      'counter drop comment "link-local source"',
    ]),
    regularChain("reverse_path", [
      // A guest's link-local address has no binding, so it would escape the outbound rules.
      'ip6 saddr fe80::/10 goto link_local comment "link-local"',
      'ip6 saddr :: goto link_local comment "no address yet"',
      'ip saddr 0.0.0.0 goto link_local comment "no address yet"',
      `fib saddr . iif oif missing counter goto ${UNROUTED_CHAIN} comment "forged source"`,
    ]),
  ];
}

function dispatchRules(
  direction: Direction,
  bridges: EngineBridges,
  tunnels: readonly string[],
  settle: readonly string[],
): string[] {
  const [, established] = connectionRules(GUEST_LABELS[direction], "established");
  const neverReplies = direction === "outbound" ? FROM_DHCP_CLIENT : [];
  return [
    settledRule(direction),
    ...tunnels,
    ...neverReplies.map((match) => `${match} goto dhcp_client comment "DHCP"`),
    ...(direction === "outbound" ? [LABEL_HANDSHAKE] : []),
    ...settle,
    checkRepliesRule(direction),
    'ct state established,related ct direction reply accept comment "reply"',
    established,
    ...lookupRules(direction, bridges),
  ];
}

function lookupRules(direction: Direction, bridges: EngineBridges): string[] {
  return [
    ...newBridgeRules(direction, bridges),
    ...FAMILIES.map(
      (family) =>
        `${family} ${GUEST_FIELD[direction]} vmap @${mapName(direction, family)} comment "guests"`,
    ),
    `goto unbound_${direction} comment "no binding"`,
  ];
}

function exemptRules(direction: Direction, { isEnforcing }: Perimeter): string[] {
  // The host's own addresses can lie in a guest network: that of a bridge or of a tunnel.
  const ofHost =
    direction === "outbound"
      ? ["fib saddr type local"]
      : ['oif "lo"', HOST_TRAFFIC, HOST_DNS_SEGMENT];
  return [
    ...(direction === "inbound" && isEnforcing
      ? [`${MARKED_GROUP_FRAME} meta mark set 0 comment "unmark"`]
      : []),
    ...ofHost.map((match) => `${match} accept comment "the host itself"`),
    ...FAMILIES.map(
      (family) =>
        `${family} saddr . ${family} daddr @${GUEST_SETS[family]} accept comment "the guest itself"`,
    ),
    ...essentialRules(direction),
  ];
}

function essentialRules(direction: Direction): string[] {
  return GUEST_ESSENTIAL[direction].map(({ match, why }) => `${match} accept comment "${why}"`);
}

function deniedChains(
  direction: Direction,
  { resolvers }: EngineBridges,
  logPerSecond: number | undefined,
): Chain[] {
  // A guest without a policy may be quarantined, so `closed_outbound` has no such rule.
  const sparesResolver = direction === "outbound" && resolvers.length > 0;
  const comments = direction === "inbound" ? MODE_COMMENTS : OUTBOUND_MODE_COMMENTS;
  return [...MODE_NAMES.keys()].map((mode) =>
    regularChain(deniedChain(direction, mode), [
      mode === EnforcementMode.ENFORCED ? PASS_DENIED_REPLY : PASS_REPLY,
      ...(sparesResolver ? [`${TO_RESOLVER.match} accept comment "resolver"`] : []),
      ...logRules(`guest ${direction} not allowed`, logPerSecond),
      modeRule(mode, comments, GUEST_LABELS[direction].set),
    ]),
  );
}

/** Networks are matched without a set, because a new interval set is briefly empty (load-guard.ts). */
function unboundRules(direction: Direction, perimeter: Perimeter): string[] {
  if (!perimeter.isEnforcing) return [];
  // A lookup in a map can miss while its element is replaced, so bound addresses are matched too.
  const matches = guestMatches(GUEST_FIELD[direction], perimeter);
  // Broadcast, multicast and link-local destinations reach every guest on a bridge.
  if (direction === "inbound") matches.push(...perimeter.guestBridges.map((n) => `oifname "${n}"`));
  const close = (match: string) =>
    `${match} goto ${waitingChain(direction, "closed")} comment "unbound guest"`;
  // On any other bridge, the port table marks each guest's copy of a broadcast or multicast frame.
  const marked = [
    `${MARKED_GROUP_FRAME} meta mark vmap @${MARK_MAP} comment "guest port"`,
    close(MARKED_GROUP_FRAME),
  ];
  if (direction === "outbound") return matches.map(close);
  const unlisted = perimeter.bridges.closed.map(
    (name) => `oifname "${name}" goto ${UNLISTED_CHAIN} comment "unbound guest"`,
  );
  return [...unlisted, ...matches.map(close), ...marked];
}

/** Labels calls to Services. A node port is dialled at one of `ownAddresses`, so it gets no label. */
function serviceRules(ownAddresses: readonly string[]): string[] {
  return [
    'ct direction reply accept comment "reply"',
    `${TO_SERVICE.match} accept comment "labelled"`,
    'ct status dnat accept comment "redirected"',
    ...ownAddresses.map((own) => `${familyOf(own)} daddr ${own} accept comment "the host itself"`),
    // Covers an address that the agent has not seen yet, such as a floating one.
    'fib daddr . iif type local accept comment "the host itself"',
    `ct state new,established fib daddr type local ${TO_SERVICE.set} comment "to a Service"`,
  ];
}

function fromHostRules(perimeter: Perimeter): string[] {
  return guestMatches("daddr", perimeter).map(
    (match) => `ct state new ${match} ${TO_GUEST.set} comment "to a guest"`,
  );
}

/**
 * Applies the reverse-path check to packets that claim a guest's address, and to all packets from
 * the kinds of interface that guests have. The second part stops a guest that sends from a foreign
 * address to escape its outbound rules, even before it is bound. Uplinks and shared bridges carry
 * other machines' traffic, whose routes may be asymmetric.
 *
 * The first rule accepts only what the others would. It asks the routing table, because a set of
 * interfaces and addresses would lag behind a route that moves.
 */
function sourceRules(perimeter: Perimeter, bindings: Bindings): string[] {
  const check = (why: string) => (match: string) => `${match} goto reverse_path comment "${why}"`;
  const hasExempt = [...bindings.values()].some(({ mayUseAnySource }) => mayUseAnySource);
  const isUnmarked = hasExempt ? `meta mark != ${ANY_SOURCE_MARK} ` : "";
  return [
    `${isUnmarked}ip saddr != 0.0.0.0 fib saddr . iif oif exists accept comment "route back"`,
    'iif "lo" accept comment "loopback"',
    `meta mark ${TO_HOST_MARK} meta mark set 0 goto link_local comment "unlisted address"`,
    ...(hasExempt
      ? [`meta mark ${ANY_SOURCE_MARK} meta mark set 0 accept comment "any source"`]
      : []),
    ...perimeter.guestBridges.map((name) => `iifname "${name}"`).map(check("guest bridge")),
    // An engine's bridge may have no route, or may not have existed when the routes were read.
    ...perimeter.bridges.closed
      .filter((name) => !perimeter.guestBridges.includes(name))
      .map((name) => `iifname "${name}" ip6 saddr fe80::/10 goto link_local comment "link-local"`),
    'meta iifkind "bridge" accept comment "shared bridge"',
    ...guestMatches("saddr", perimeter).map(check("guest address")),
    ...perimeter.uplinks.map((name) => `iifname "${name}" accept comment "uplink"`),
    ...GUEST_LINKS.map(check("guest interface")),
  ];
}

/** Returns alternative matches for a packet from an interface that only guests have. */
function guestInterfaces({ guestBridges, uplinks }: Perimeter): string[] {
  const isNoUplink = uplinks.map((name) => ` iifname != "${name}"`).join("");
  return [
    ...guestBridges.map((name) => `iifname "${name}"`),
    ...GUEST_LINKS.map((match) => match + isNoUplink),
  ];
}

/** Returns alternative matches for a packet whose address in `field` belongs to a guest. */
function guestMatches(field: "saddr" | "daddr", { closedNetworks }: Perimeter): string[] {
  return [
    ...FAMILIES.map((family) => boundMatch(family, field)),
    ...closedNetworks.map((network) => `${familyOf(network)} ${field} ${network}`),
  ];
}

function jumpToExempt(direction: Direction): string {
  return `jump exempt_${direction} comment "exempt"`;
}

function guestChain(name: keyof typeof GUEST_HOOKS, rules: readonly string[]): Chain {
  return baseChain(name, GUEST_HOOKS[name], rules);
}
