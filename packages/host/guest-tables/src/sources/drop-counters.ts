/**
 * The chain in which both of the guests' tables count what a source check drops. The packet's mark
 * carries the reason, which is safe because the packet goes no further.
 */
import { type Chain, type DynamicSet, type Family, regularChain } from "@ringwall/nftables";
import type { SourceDropKind } from "@ringwall/wire";

/** Where a packet has its source address. */
export interface SourceField {
  readonly family: Family;
  /** Selects the packets that have the field. */
  readonly match: string;
  readonly field: string;
}

/** The sets of counters. Each key starts with the interface and the reason. */
export const DROP_SETS = {
  /** Has every packet. A sender cannot fill it, because it cannot choose its interface. */
  all: "drops",
  /** By source address: all packets with a bound one, and a few others from each interface. */
  ip: "drops4",
  ip6: "drops6",
  /** By MAC address, where the interface is a whole bridge. */
  mac: "drops_by_mac",
} as const;

/** Added to the reason if the port has no guest yet. A guest that restarts sends a few such packets. */
export const UNBOUND_PORT = 0x100;

const CHAIN = "refuse";
const KEY = "iif . meta mark";
const SAMPLED = "sampled";

/** Counters end when their sender has been quiet for this long. */
const counters = (name: string, key: string): DynamicSet => ({
  name,
  declaration: `set ${name} { typeof ${key}; size 8192; flags dynamic, timeout; timeout 15m; }`,
});

/** The sets that `refuseChain` needs. */
export const DROP_COUNTERS: readonly DynamicSet[] = [
  counters(DROP_SETS.all, KEY),
  counters(DROP_SETS.ip, `${KEY} . ip saddr`),
  counters(DROP_SETS.ip6, `${KEY} . ip6 saddr`),
  counters(DROP_SETS.mac, `${KEY} . ether saddr`),
  counters(SAMPLED, "iif"),
];

/** Returns the rule that counts and drops the packets that match. */
export function refuse(match: string, kind: SourceDropKind, why: string): string {
  return `${match} meta mark set ${kind} goto ${CHAIN} comment "${why}"`.trim();
}

/**
 * Returns the target of `refuse`. `isBound` matches a packet whose source is a guest's address, and
 * `fromUnboundPort` one from a bridge port without a guest.
 */
export function refuseChain(
  sources: readonly SourceField[],
  isBound: (source: SourceField) => string,
  fromUnboundPort?: string,
): Chain {
  const count = (set: string, ...fields: string[]) =>
    `update @${set} { ${[KEY, ...fields].join(" . ")} counter }`;
  const byAddress = ({ family, field }: SourceField) => count(DROP_SETS[family], field);
  const sample = `update @${SAMPLED} { iif limit rate 1/minute burst 4 packets }`;
  const rules = [
    ...(fromUnboundPort
      ? [`${fromUnboundPort} meta mark set meta mark | ${UNBOUND_PORT} comment "no guest"`]
      : []),
    `${count(DROP_SETS.all)} comment "count"`,
    `meta iifkind "bridge" ${count(DROP_SETS.mac, "ether saddr")} comment "sender"`,
    ...sources.map(
      (each) => `${each.match} ${isBound(each)} ${byAddress(each)} drop comment "bound"`,
    ),
    ...sources.map((each) => `${each.match} ${sample} ${byAddress(each)} comment "sample"`),
    'drop comment "source check"',
  ];
  return regularChain(
    CHAIN,
    rules.map((rule) => rule.trim()),
  );
}
