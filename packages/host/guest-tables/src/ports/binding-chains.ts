/** The chains of the port table that keep each guest from sending as another workload. */
import { isIpv6, parsePrefix, parseV6 } from "@ringwall/addresses";
import { type Chain, type Family, peerCover, regularChain } from "@ringwall/nftables";
import { SourceDropKind } from "@ringwall/wire";
import { refuse, refuseChain, type SourceField } from "../sources/drop-counters.ts";
import type { Bindings } from "../table/bindings.ts";
import { ANY_SOURCE_MARK } from "../table/marks.ts";
import {
  BOUND_SETS,
  CLAIM_SETS,
  OWN_SETS,
  otherSets,
  ownPorts,
  PINNED_SETS,
  PLACED_SETS,
  PORT_SETS,
  type PortBinding,
} from "./binding-sets.ts";

/** `meta protocol` also matches behind a VLAN tag. */
const SOURCES: Readonly<Record<"arp" | Family, SourceField>> = {
  arp: { family: "ip", match: "meta protocol arp", field: "arp saddr ip" },
  ip: { family: "ip", match: "meta protocol ip", field: "ip saddr" },
  ip6: { family: "ip6", match: "meta protocol ip6", field: "ip6 saddr" },
};

/** The EtherTypes of VLAN tags. */
export const TAGS = "{ 0x8100, 0x88a8 }";
const VLAN_ID = "@ll,116,12";
/** The target of a neighbour advertisement. nft has a name for it only from 1.0.8 on. */
const TARGET = "@th,64,128";
const OWN_MAC = `iif . ether saddr @${PORT_SETS.ownMacs}`;
const { FORGED_ADDRESS, FORGED_MAC, FORGED_NEIGHBOUR, ROUTER_ADVERTISEMENT, VLAN_TAG } =
  SourceDropKind;

/** The first rules for a frame from a guest's port. Nearly every frame leaves after these two lookups. */
export const OWN_SOURCE_RULES: readonly string[] = [
  `ether type ip iif . ip saddr @${OWN_SETS.ip} ${OWN_MAC} accept comment "own address"`,
  `ether type ip6 meta l4proto != 58 iif . ip6 saddr @${OWN_SETS.ip6} ${OWN_MAC} accept comment "own address"`,
];

/** The rule for all other frames. */
export const CHECK_SOURCE_RULE: string = `iif != @${PORT_SETS.transit} jump check_source comment "source checks"`;

/** An open container may route for other workloads, which the reverse-path check verifies. It cannot announce them. */
const ROUTED_BY_OPEN: Readonly<Record<string, readonly string[]>> = {
  ip: ["meta protocol ip"],
  ip6: ["meta l4proto != 58", "icmpv6 type != 133-137"],
};

/** A new container may look for its neighbours from its predecessor's address. It gets no packet for that address. */
const SUCCESSOR_RULES = [
  { ...SOURCES.arp, request: "arp operation request" },
  { ...SOURCES.ip6, request: "icmpv6 type nd-neighbor-solicit" },
].map(
  ({ family, match, field, request }) =>
    `iif != @${PORT_SETS.owned} ${match} ${request} ${field} @${PINNED_SETS[family]} iif . ${field} != @${OWN_SETS[family]} accept comment "successor"`,
);

/** Returns the chains that `CHECK_SOURCE_RULE` needs. */
export function bindingChains(
  bindings: Bindings,
  binding: PortBinding,
  hasPinned: boolean,
): Chain[] {
  const sources = Object.entries(SOURCES);
  const forgedMac = (match: string) =>
    refuse(`${match} iif . ether saddr != @${PORT_SETS.ownMacs}`, FORGED_MAC, "another guest");
  return [
    refuseChain(
      Object.values(SOURCES),
      ({ family, field }) => `${field} @${BOUND_SETS[family]}`,
      `iif != @${PORT_SETS.owned}`,
    ),
    regularChain("claim", [
      claimRule(SOURCES.arp, ""),
      claimRule(SOURCES.ip6, " icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert }"),
    ]),
    ...sources.map(([name, source]) => {
      const routed = binding.guarded?.length ? ROUTED_BY_OPEN[name] : undefined;
      return regularChain(`check_${name}`, addressRules(source, hasPinned, routed));
    }),
    ...targetChains(bindings, binding),
    regularChain("check_source", [
      `iif @${PORT_SETS.exempt} meta mark set ${ANY_SOURCE_MARK} goto claim comment "any source"`,
      forgedMac(`ether saddr @${PORT_SETS.macs}`),
      ...(hasPinned ? SUCCESSOR_RULES : []),
      // A copy of a project may have the same fixed MAC addresses on its own bridge. Pinned frames never reach it.
      forgedMac(`iif @${PORT_SETS.owned} ether saddr @${PORT_SETS.containerMacs}`),
      refuse(`ether type ${TAGS} iif @${PORT_SETS.strict}`, VLAN_TAG, "tag"),
      // The receiver ignores a tag with the id 0, but br_netfilter keeps such a frame from the rules.
      refuse(`ether type ${TAGS} ${VLAN_ID} 0`, VLAN_TAG, "priority tag"),
      refuse(`meta protocol ${TAGS} iif @${PORT_SETS.owned}`, VLAN_TAG, "two tags"),
      ...sources.map(([name, { match }]) => `${match} jump check_${name} comment "address"`),
      // A closed guest's unlisted IPv6 addresses are dropped in any case.
      refuse(
        `iif @${PORT_SETS.confined} ip saddr != 0.0.0.0 iif . ip saddr != @${OWN_SETS.ip}`,
        FORGED_ADDRESS,
        "not its own",
      ),
      refuse(
        `${SOURCES.ip6.match} icmpv6 type { nd-router-advert, nd-redirect } iif @${PORT_SETS.strict}`,
        ROUTER_ADVERTISEMENT,
        "not a router",
      ),
      `${SOURCES.ip6.match} icmpv6 type nd-neighbor-advert jump check_target comment "target"`,
      'goto claim comment "claim"',
    ]),
  ];
}

/** A port without a guest may be an uplink, so only the addresses of this host's ports are denied to it. */
function addressRules(
  { family, match, field }: SourceField,
  hasPinned: boolean,
  routed: readonly string[] = [],
): string[] {
  const forged = (set: string, why: string) =>
    refuse(`${match} ${field} @${set}`, FORGED_ADDRESS, why);
  return [
    `${match} iif . ${field} @${OWN_SETS[family]} return comment "own"`,
    forged(PLACED_SETS[family], "another port"),
    ...(hasPinned ? [forged(PINNED_SETS[family], "another container")] : []),
    `iif != @${PORT_SETS.owned} return comment "no guest"`,
    forged(BOUND_SETS[family], "another guest"),
    ...routed.map((each) => `iif @${PORT_SETS.open} ${each} return comment "open container"`),
    ...otherSets(family).map((set) => forged(set, "another workload")),
  ];
}

/** The rate limit keeps one port from filling the set. */
function claimRule({ family, match, field }: SourceField, messages: string): string {
  return (
    `${match}${messages} ${field} @${BOUND_SETS[family]} ${field} != @${PLACED_SETS[family]} ` +
    `update @${PORT_SETS.claiming} { iif limit rate 2/second burst 32 packets } ` +
    `update @${CLAIM_SETS[family]} { iif . ether saddr . ${field} } comment "claim"`
  );
}

/** `addressRules` for a target. nft cannot look up a raw field in a set of addresses, so these are rules. */
function targetChains(bindings: Bindings, binding: PortBinding): Chain[] {
  const { placed, others } = binding;
  const hex = (number: bigint | undefined) => `0x${(number ?? 0n).toString(16)}`;
  const forged = (addresses: Iterable<string>, why: string) => {
    const targets = [...addresses].filter(isIpv6).map((each) => hex(parseV6(each)));
    return targets.length === 0
      ? []
      : [refuse(`${TARGET} { ${targets.join(", ")} }`, FORGED_NEIGHBOUR, why)];
  };
  const { hosts6, nets6 } = peerCover(others, "other workloads");
  const networks = [...nets6]
    .flatMap((each) => parsePrefix(each) ?? [])
    .map(({ first, last }) => `${hex(first)}-${hex(last)}`);
  return [
    regularChain("other_targets", [
      ...forged(hosts6, "another workload"),
      ...networks.map((range) => refuse(`${TARGET} ${range}`, FORGED_NEIGHBOUR, "guest network")),
    ]),
    regularChain("check_target", [
      ...ownPorts(bindings, binding)
        .filter(([address]) => isIpv6(address))
        .map(
          ([address, port]) =>
            `iif ${port} ${TARGET} ${hex(parseV6(address))} return comment "own"`,
        ),
      ...forged(placed, "another port"),
      `iif != @${PORT_SETS.owned} return comment "no guest"`,
      ...forged(bindings.keys(), "another guest"),
      'goto other_targets comment "others"',
    ]),
  ];
}
