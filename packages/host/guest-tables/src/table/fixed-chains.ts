/** The chains around the guests' rules. */

import { jumpTo, logRules } from "@ringwall/host-table";
import {
  baseChain,
  type Chain,
  connectionRules,
  DIRECTIONS,
  type Direction,
  exemptionMatches,
  FAMILIES,
  familyOf,
  formatRule,
  GUEST_HOOKS,
  GUEST_LABELS,
  HOST_TRAFFIC,
  joinRule,
  LABEL_BEFORE_NAT,
  LABEL_HANDSHAKE,
  MET_LABELS,
  type Rule,
  regularChain,
  TO_GUEST,
  TO_SERVICE,
  typedConnectionRules,
  UNTRACKED_DNS_ANSWERS,
} from "@ringwall/nftables";
import { DenialCause, EnforcementMode } from "@ringwall/wire";
import { proxyDropRules } from "../gaps/listed-containers.ts";
import { leavingRules } from "../sources/open-containers.ts";
import { sourceChains, sourceRules } from "../sources/source-chains.ts";
import { tunnelRules } from "../sources/tunnel-guard.ts";
import { type Bindings, boundMatch, GUEST_SETS, mapName } from "./bindings.ts";
import { bridgeChains, newBridgeRules, unlistedRules } from "./bridge-rules.ts";
import { guestDenial } from "./denial-chains.ts";
import { FROM_DHCP_CLIENT, RENEWAL_CHAIN } from "./dhcp.ts";
import type { EngineBridges } from "./engine-bridges.ts";
import { MARK_MAP, MARKED_GROUP_FRAME } from "./marks.ts";
import {
  allClosedNetworks,
  essentialRules,
  GUEST_LINKS,
  guestMatches,
  type Perimeter,
} from "./perimeter.ts";
import {
  checkRepliesRule,
  checkReplyChain,
  PASS_REPLY,
  REVERSED_CHAIN,
  reversedPrologue,
} from "./reversed.ts";
import { settleChains, settledRule, settleRule } from "./settled.ts";

/** The field that holds the guest's own address. */
export const GUEST_FIELD = { outbound: "saddr", inbound: "daddr" } as const;

/** `HOST_TRAFFIC` misses the segments that no process owns, such as a reset or the last ACK. */
const HOST_DNS_SEGMENT = `${UNTRACKED_DNS_ANSWERS.tcp} fib saddr type local`;

const OUTSIDE_CHAIN = "from_outside";

const WITHOUT_POLICY = {
  inbound: guestDenial("inbound", EnforcementMode.ENFORCED, DenialCause.NO_POLICY),
  outbound: guestDenial("outbound", EnforcementMode.ENFORCED, DenialCause.NO_POLICY),
};

/** The base chain whose rules have comments only in an enforcing table. A starting agent tells the tables apart by that. */
export const SOURCES_CHAIN = "sources";

/** Passes the host's packets to itself. Its resets for a guest's call carry that guest's address. */
export function passLoopback(device: "iif" | "oif"): string {
  return `${device} "lo" accept comment "the host itself"`;
}

/** Returns the name of the chain for a guest that has no policy yet. */
export function waitingChain(direction: Direction, state: "open" | "closed" | "arriving"): string {
  return state === "open" ? "unfiltered" : `${state}_${direction}`;
}

/** Returns the rules that precede a policy's own. */
export function bodyPrologue(direction: Direction): Rule[] {
  return [
    ...(direction === "outbound" ? [jumpTo(RENEWAL_CHAIN.name, "DHCP")] : []),
    ...typedConnectionRules(GUEST_LABELS[direction], "established"),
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
  const { sources, bridges, isEnforcing } = perimeter;
  const checks = (base: "outbound" | "to_host") => [
    ...(isEnforcing ? leavingRules(bridges, base) : []),
    ...tunnelRules(sources, base),
  ];
  const rescue = rescueRules(perimeter);
  const toHost = [passLoopback("iif"), ...rescue];
  return [
    ...(perimeter.isEnforcing ? sourceChains(perimeter, bindings) : []),
    regularChain("unfiltered", ['accept comment "no policy yet"']),
    RENEWAL_CHAIN,
    REVERSED_CHAIN,
    ...DIRECTIONS.flatMap((direction) => [
      regularChain(`exempt_${direction}`, exemptRules(direction, perimeter)),
      ...WITHOUT_POLICY[direction].chains,
      regularChain(waitingChain(direction, "closed"), [
        PASS_REPLY,
        formatRule(jumpToExempt(direction)),
        ...WITHOUT_POLICY[direction].rules,
        ...logRules(`guest ${direction} without a policy`, EnforcementMode.ENFORCED, logPerSecond),
        'counter drop comment "no policy"',
      ]),
      ...bridgeChains(direction, bridges, waitingChain(direction, "closed"), perimeter),
      regularChain(`unbound_${direction}`, unboundRules(direction, perimeter)),
      ...(direction === "outbound"
        ? [regularChain("dhcp_client", lookupRules(direction, bridges))]
        : []),
      checkReplyChain(direction, lookupRules(direction, bridges)),
      ...settleChains(direction, perimeter, guestMatches("daddr", allClosedNetworks(perimeter))),
      guestChain(
        direction,
        dispatchRules(direction, bridges, direction === "outbound" ? checks(direction) : [], [
          settleRule(direction),
        ]),
      ),
    ]),
    ...(perimeter.ipvs ? [guestChain("services", serviceRules(perimeter.ipvs.ownAddresses))] : []),
    ...(rescue.length > 0 ? [outsideChain(perimeter)] : []),
    guestChain("to_host", dispatchRules("outbound", bridges, checks("to_host"), toHost)),
    guestChain("from_host", fromHostRules(perimeter)),
    guestChain(SOURCES_CHAIN, [
      LABEL_BEFORE_NAT,
      ...(perimeter.isEnforcing ? sourceRules(perimeter, bindings) : []),
    ]),
  ];
}

function dispatchRules(
  direction: Direction,
  bridges: EngineBridges,
  checks: readonly string[],
  shortcuts: readonly string[],
): string[] {
  const [, established] = connectionRules(GUEST_LABELS[direction], "established");
  const neverReplies = direction === "outbound" ? FROM_DHCP_CLIENT : [];
  return [
    settledRule(direction),
    `ct status & confirmed == 0 ${MET_LABELS[direction].set} comment "flush guard"`,
    ...checks,
    ...neverReplies.map((match) => `${match} goto dhcp_client comment "DHCP"`),
    ...(direction === "outbound" ? [LABEL_HANDSHAKE] : []),
    ...shortcuts,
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

function exemptRules(direction: Direction, { isEnforcing, withUnknownPorts }: Perimeter): string[] {
  // The host's own addresses can lie in a guest network: that of a bridge or of a tunnel.
  const ofHost =
    direction === "outbound"
      ? ["fib saddr type local"]
      : ['oif "lo"', HOST_TRAFFIC, HOST_DNS_SEGMENT];
  return [
    ...(direction === "inbound" && isEnforcing
      ? [`${MARKED_GROUP_FRAME} meta mark set 0 comment "unmark"`]
      : []),
    ...(direction === "inbound" ? proxyDropRules(withUnknownPorts) : []),
    ...ofHost.map((match) => `${match} accept comment "the host itself"`),
    ...FAMILIES.map(
      (family) =>
        `${family} saddr . ${family} daddr @${GUEST_SETS[family]} accept comment "the guest itself"`,
    ),
    ...essentialRules(direction),
  ];
}

/** Networks are matched without a set, because a new interval set is briefly empty (load-guard.ts). */
function unboundRules(direction: Direction, perimeter: Perimeter): string[] {
  if (!perimeter.isEnforcing) return [];
  // A lookup in a map can miss while its element is replaced, so bound addresses are matched too.
  const matches = guestMatches(GUEST_FIELD[direction], perimeter.closedNetworks);
  // Broadcast, multicast and link-local destinations reach every guest on a bridge.
  if (direction === "inbound") matches.push(...perimeter.guestBridges.map((n) => `oifname "${n}"`));
  const close = (match: string) =>
    `${match} goto ${waitingChain(direction, "closed")} comment "unbound guest"`;
  // On any other bridge, the port table marks each guest's copy of a broadcast or multicast frame.
  const marked = [
    `${MARKED_GROUP_FRAME} meta mark vmap @${MARK_MAP} comment "guest port"`,
    close(MARKED_GROUP_FRAME),
  ];
  const unlisted = unlistedRules(direction, perimeter.bridges, waitingChain(direction, "closed"));
  if (direction === "outbound") return [...matches.map(close), ...unlisted];
  return [...unlisted, ...matches.map(close), ...marked];
}

/** Keeps the always-accept ports open to other machines, even if a guest network includes their addresses. */
export function rescueRules({ closedNetworks, alwaysAccept = [] }: Perimeter): string[] {
  return (closedNetworks.length === 0 ? [] : alwaysAccept)
    .flatMap(exemptionMatches)
    .map((match) => joinRule(match, `jump ${OUTSIDE_CHAIN} comment "always accept"`));
}

/** Returns the chain to which `rescueRules` jump. */
export function outsideChain({ uplinks, outerBridges = [] }: Perimeter): Chain {
  return regularChain(OUTSIDE_CHAIN, [
    ...FAMILIES.map((family) => `${boundMatch(family, "saddr")} return comment "guest"`),
    ...[...uplinks, ...outerBridges].map((name) => `iifname "${name}" accept comment "uplink"`),
    ...['meta iifkind "bridge"', ...GUEST_LINKS].map((match) => `${match} return comment "guest"`),
    'accept comment "another machine"',
  ]);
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
  return guestMatches("daddr", allClosedNetworks(perimeter)).map(
    (match) => `ct state new ${match} ${TO_GUEST.set} comment "to a guest"`,
  );
}

function jumpToExempt(direction: Direction): Rule {
  return jumpTo(`exempt_${direction}`, "exempt");
}

function guestChain(name: keyof typeof GUEST_HOOKS, rules: readonly string[]): Chain {
  return baseChain(name, GUEST_HOOKS[name], rules);
}
