/** The sets and chains of the guests' table that stop open connections under a quarantine. */

import {
  connectionEnd,
  DENIAL_KINDS,
  type DeniedPeers,
  DROP,
  DROP_PICKUP,
  deniedMatches,
  deniedPeers,
  NATS_CHAIN,
  natsChain,
  ROUTE_RESET,
  spare,
} from "@ringwall/host-table";
import {
  type AddressSet,
  baseChain,
  type Chain,
  DIRECTIONS,
  FAMILIES,
  type Family,
  familyOf,
  GUEST_ESSENTIAL,
  GUEST_HOOKS,
  regularChain,
  SetElements,
  type Table,
} from "@ringwall/nftables";
import { RuleAction } from "@ringwall/wire";
import type { GuestTable } from "../guest-backend.ts";
import { boundMatch, checkAddress, GUEST_SETS } from "../table/bindings.ts";
import { passLoopback } from "../table/fixed-chains.ts";

/** The addresses of the guests that deny the same peers. Most guests of a host do. */
interface Group extends DeniedPeers {
  readonly guests: string[];
}

/** Returns the sets and chains for the bound guests. There are none without a quarantine. */
export function guestQuarantine(
  { bindings }: GuestTable,
  natsPorts: readonly number[] | undefined,
): Pick<Table, "addressSets" | "chains"> {
  const groups = groupGuests(bindings);
  if (groups.length === 0) return { addressSets: [], chains: [] };
  const essential = [...new Set(DIRECTIONS.flatMap((direction) => GUEST_ESSENTIAL[direction]))];
  const toCut = 'goto quarantine_cut comment "cut"';
  const fromHost = "ct direction original fib saddr type local";
  const chains = [
    natsChain(natsPorts),
    regularChain("quarantine_cut", [
      ...FAMILIES.flatMap((family) =>
        spare("the guest itself", `${family} saddr . ${family} daddr @${GUEST_SETS[family]}`),
      ),
      ...FAMILIES.flatMap((family) =>
        spare("route reset", `${ROUTE_RESET} ${boundMatch(family, "daddr")}`),
      ),
      ...essential.flatMap(({ match, why }) => spare(why, match)),
      DROP,
    ]),
    regularChain("quarantine_cut_self", [
      DROP_PICKUP,
      ...spare("the host itself", fromHost),
      toCut,
    ]),
    regularChain("quarantine_cut_peer", [
      `jump ${NATS_CHAIN} comment "NATS"`,
      ...spare("the host itself", fromHost),
      toCut,
    ]),
    chainAfter("quarantine", GUEST_HOOKS.inbound, groups, passLoopback("oif")),
    chainAfter(
      "quarantine_to_host",
      GUEST_HOOKS.to_host,
      groups.filter(({ direction }) => direction === "outbound"),
      passLoopback("iif"),
    ),
  ];
  return { addressSets: groups.flatMap((group) => [...guestSets(group), ...group.sets]), chains };
}

/** Returns the groups in evaluation order. */
function groupGuests(bindings: GuestTable["bindings"]): Group[] {
  const byName = new Map<string, Group>();
  for (const [address, { rules }] of bindings) {
    for (const denial of typeof rules === "string" ? [] : deniedPeers(rules.policy)) {
      const group = byName.get(denial.name) ?? { ...denial, guests: [] };
      byName.set(denial.name, group);
      group.guests.push(checkAddress(address));
    }
  }
  const groups = [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return DENIAL_KINDS.flatMap((kind) =>
    groups.filter(({ role, direction }) => role === kind.role && direction === kind.direction),
  );
}

/** These count as deny sets, so a guest joins its new group before it leaves its old one. */
function guestSets(group: Group): AddressSet[] {
  return FAMILIES.map((family) => ({
    name: guestSetName(group, family),
    type: family === "ip" ? "ipv4_addr" : "ipv6_addr",
    interval: false,
    elements: SetElements.of(group.guests.filter((guest) => familyOf(guest) === family).sort()),
    action: RuleAction.DENY,
  }));
}

function guestSetName({ name }: Group, family: Family): string {
  return `${name}_${GUEST_SETS[family]}`;
}

/** Returns a base chain that runs right after the chain at `after`. */
function chainAfter(
  name: string,
  after: { readonly hook: string; readonly priority: number },
  groups: readonly Group[],
  first: string,
): Chain {
  const rules = [first, ...groups.flatMap(groupRules)];
  return baseChain(name, { ...after, priority: after.priority + 1 }, rules);
}

function groupRules(group: Group): string[] {
  const isOutbound = group.direction === "outbound";
  const cut = isOutbound ? "quarantine_cut" : `quarantine_cut_${group.role}`;
  return FAMILIES.flatMap((family) => {
    const guest = `${connectionEnd(isOutbound ? "caller" : "callee", family)} @${guestSetName(group, family)}`;
    return deniedMatches(group, family).map(
      (peer) => `${guest} ${peer} goto ${cut} comment "denied peer"`,
    );
  });
}
