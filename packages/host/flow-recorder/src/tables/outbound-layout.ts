import {
  baseChain,
  type Chain,
  FORWARDED_BY_IPVS,
  regularChain,
  UNTRACKED_DNS_ANSWERS,
} from "@ringwall/nftables";
import {
  COUNT_LOST,
  dynamicSet,
  EXPIRING,
  extendLayout,
  FAMILIES,
  type Family,
  FLOW_SET_SIZE,
  type LayoutSet,
  LONG_LIVED,
  PORT_PROTOCOLS,
  prefixSet,
  type RecordingLayout,
  recordingLayout,
  SKIP_OLDER,
} from "./recording-layout.ts";

/**
 * The table in which the kernel records outbound flows. It is separate from the inbound one, so
 * that a change to either layout leaves no gap in the other direction.
 */
export const OUTBOUND_FLOW_TABLE = "inet ringwall_seen_out";

/** Multicast and broadcast destinations, such as VRRP's. They are recorded individually. */
export const GROUP_DESTINATIONS = ["224.0.0.0/4", "255.255.255.255/32", "ff00::/8"] as const;

/** Capacity of each set that records far destinations individually. */
export const FAR_HOSTS_SIZE = 512;

/** Capacity of each set that records far destinations by prefix. */
export const FAR_NETS_SIZE = 1024;

/**
 * Names of the sets that record TCP answers. Far destinations share one entry for each port, so a
 * flow to one counts as answered if any far address has answered on that port.
 */
export function answerSets({ id }: Family): { readonly near: string; readonly far: string } {
  return { near: `near${id}_answered`, far: `far${id}_answered` };
}

/** The sets that record one family's destinations at one prefix length. */
export interface DestinationSets {
  readonly ports: string;
  readonly other: string;
  readonly length: number;
  readonly size: number;
  /** Follows an address expression to shorten it to `length`. */
  readonly mask: string;
}

/**
 * Returns a family's sets. A far destination goes to the first of `far` that has it or has room, so
 * a host that calls much of the internet loses precision instead of flows.
 */
export function destinationSets(
  { id, bits, length, mask }: Family,
  hasNames: boolean,
): {
  readonly near: DestinationSets;
  readonly far: readonly DestinationSets[];
} {
  const sets = (name: string, prefix: number, size: number, and?: string): DestinationSets => ({
    ports: `${name}${id}_ports`,
    other: `${name}${id}_other`,
    length: prefix,
    size,
    mask: and === undefined ? "" : ` & ${and}`,
  });
  return {
    near: sets("near", bits, FLOW_SET_SIZE),
    far: [
      sets("hosts", bits, FAR_HOSTS_SIZE),
      ...(hasNames ? [sets("more_hosts", bits, FLOW_SET_SIZE)] : []),
      sets("nets", length, FAR_NETS_SIZE, mask),
      sets("rest", 0, FAR_NETS_SIZE, id === "4" ? "0.0.0.0" : "::"),
    ],
  };
}

/**
 * Returns the layout of the table. `exempt` has the nft matches of traffic that no policy can deny,
 * which is not recorded. They are part of the hash, so changing them causes a gap in the flow data.
 */
export function outboundTableLayout(exempt: readonly string[], hasGuests = false): RecordingLayout {
  const sets = (hasNames: boolean) => FAMILIES.flatMap((family) => declareSets(family, hasNames));
  const chains = (skipped: readonly string[], hasNames: boolean) => [
    ...FAMILIES.flatMap((family) => [...flowChains(family, hasNames), ...answerChain(family)]),
    ...hookChains(skipped),
  ];
  const plain = recordingLayout(OUTBOUND_FLOW_TABLE, sets(false), chains(exempt, false));
  const named = extendLayout(plain, chains(exempt, true), sets(true));
  if (!hasGuests) return { ...plain, withNames: named };
  const skipped = [...exempt, FORWARDED_BY_IPVS, UNTRACKED_DNS_ANSWERS.udp];
  const layout = extendLayout(plain, chains(skipped, false));
  const extend = (base: RecordingLayout) => extendLayout(base, chains(skipped, true), sets(true));
  // A host may get its guests or its names first.
  const upgradesFrom = [layout, named].flatMap((base) => extend(base).upgradesFrom ?? []);
  return { ...layout, withNames: { ...extend(layout), upgradesFrom } };
}

/** Returns `layout`, to which a live table of `former` is upgraded in place. Both must have the same sets. */
export function replacingLayout(layout: RecordingLayout, former: RecordingLayout): RecordingLayout {
  const { upgradesFrom: older = [] } = extendLayout(former, former.chains);
  const withNames =
    layout.withNames && former.withNames && replacingLayout(layout.withNames, former.withNames);
  const upgradesFrom = [...(layout.upgradesFrom ?? []), ...older];
  return { ...layout, upgradesFrom, ...(withNames && { withNames }) };
}

function declareSets(family: Family, hasNames: boolean): LayoutSet[] {
  const { id, ip } = family;
  const { near, far } = destinationSets(family, hasNames);
  const key = `typeof ${ip} daddr . meta l4proto`;
  return [
    prefixSet("near", id, `${ip} daddr`),
    ...[near, ...far].flatMap(({ ports, other, size }) => [
      dynamicSet(ports, `${key} . th dport; size ${size}; ${EXPIRING} counter;`),
      dynamicSet(other, `${key}; size ${size}; ${EXPIRING} counter;`),
    ]),
    // An answer expires after its flow, so this set needs more room than the set of flows.
    dynamicSet(answerSets(family).near, `${key} . th dport; size ${2 * near.size}; ${EXPIRING}`),
    dynamicSet(answerSets(family).far, `typeof meta l4proto . th dport; size 65536; ${EXPIRING}`),
  ];
}

/** An update of a full set aborts its rule, so the packet reaches the next set or the `lost` counter. */
function flowChains(family: Family, hasNames: boolean): Chain[] {
  const { id, ip } = family;
  const { near, far } = destinationSets(family, hasNames);
  const record = ({ ports, other, mask }: DestinationSets) => [
    `meta l4proto ${PORT_PROTOCOLS} update @${ports} { ${ip} daddr${mask} . meta l4proto . th dport } accept`,
    `meta l4proto != ${PORT_PROTOCOLS} update @${other} { ${ip} daddr${mask} . meta l4proto } accept`,
  ];
  return [
    regularChain(`flows_far${id}`, [...far.flatMap(record), COUNT_LOST]),
    regularChain(`flows${id}`, [
      `${ip} daddr != @near${id} goto flows_far${id}`,
      ...record(near),
      COUNT_LOST,
    ]),
  ];
}

/** Records a SYN+ACK. It must not look up the sets of flows, because a lookup increments their counters. */
function answerChain(family: Family): Chain[] {
  const { id, ip } = family;
  const { near, far } = answerSets(family);
  return [
    regularChain(`answers${id}`, [
      `${ip} saddr @near${id} update @${near} { ${ip} saddr . meta l4proto . th sport } accept`,
      `${ip} saddr != @near${id} update @${far} { meta l4proto . th sport } accept`,
      COUNT_LOST,
    ]),
  ];
}

function hookChains(exempt: readonly string[]): Chain[] {
  const byFamily = (target: string, match = "") =>
    FAMILIES.map(({ id, nfproto }) => `${match}meta nfproto ${nfproto} goto ${target}${id}`);
  return [
    regularChain("begun", [
      SKIP_OLDER,
      // Not `oif "lo"`: after a route's DNAT, `oif` is still the interface of the original destination.
      "fib daddr type local accept",
      ...exempt.map((match) => `${match} accept`),
      ...byFamily("flows"),
    ]),
    // Runs after routes have translated or rejected the destination, and before the outbound rules.
    baseChain("output", { hook: "output", priority: "filter + 5" }, [
      "ct state new,untracked jump begun",
      `${LONG_LIVED} jump begun`,
    ]),
    // Runs before NAT restores the address that the client dialled.
    baseChain("input", { hook: "input", priority: "filter - 1" }, [
      ...byFamily("answers", 'tcp flags & (syn | ack) == (syn | ack) iif != "lo" '),
    ]),
  ];
}
