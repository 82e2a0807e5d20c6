import { L4, PORT_L4 } from "@ringwall/nftables";
import {
  FAMILIES,
  FLOW_SET_SIZE,
  FLOW_TIMEOUT_S,
  LOST,
  type TableLayout,
  tableLayout,
} from "./inbound-layout.ts";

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

const PORT_PROTOCOLS = `{ ${Object.values(PORT_L4).join(", ")} }`;

type Family = (typeof FAMILIES)[number];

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
export function destinationSets({ id, bits, length, mask }: Family): {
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
      sets("nets", length, FAR_NETS_SIZE, mask),
      sets("rest", 0, FAR_NETS_SIZE, id === "4" ? "0.0.0.0" : "::"),
    ],
  };
}

/**
 * Returns the layout of the table. `exempt` has the nft matches of traffic that no policy can deny,
 * which is not recorded. They are part of the hash, so changing them causes a gap in the flow data.
 */
export function outboundTableLayout(exempt: readonly string[]): TableLayout {
  return tableLayout(OUTBOUND_FLOW_TABLE, [
    ...FAMILIES.flatMap(setLines),
    ...FAMILIES.flatMap((family) => [...flowChains(family), ...answerChain(family)]),
    ...hookLines(exempt),
  ]);
}

function setLines(family: Family): string[] {
  const { id, ip } = family;
  const { near, far } = destinationSets(family);
  const flags = `flags dynamic,timeout; timeout ${FLOW_TIMEOUT_S}s;`;
  const key = `typeof ${ip} daddr . meta l4proto`;
  return [
    `  set near${id} { typeof ${ip} daddr; flags interval; }`,
    ...[near, ...far].flatMap(({ ports, other, size }) => [
      `  set ${ports} { ${key} . th dport; size ${size}; ${flags} counter; }`,
      `  set ${other} { ${key}; size ${size}; ${flags} counter; }`,
    ]),
    // An answer expires after its flow, so this set needs more room than the set of flows.
    `  set ${answerSets(family).near} { ${key} . th dport; size ${2 * near.size}; ${flags} }`,
    `  set ${answerSets(family).far} { typeof meta l4proto . th dport; size 65536; ${flags} }`,
  ];
}

/** An update of a full set aborts its rule, so the packet reaches the next set or the `lost` counter. */
function flowChains(family: Family): string[] {
  const { id, ip } = family;
  const { near, far } = destinationSets(family);
  const record = ({ ports, other, mask }: DestinationSets) => [
    `    meta l4proto ${PORT_PROTOCOLS} update @${ports} { ${ip} daddr${mask} . meta l4proto . th dport } accept`,
    `    meta l4proto != ${PORT_PROTOCOLS} update @${other} { ${ip} daddr${mask} . meta l4proto } accept`,
  ];
  const lost = `    counter comment "${LOST}"`;
  return [
    `  chain flows_far${id} {`,
    ...far.flatMap(record),
    lost,
    "  }",
    `  chain flows${id} {`,
    `    ${ip} daddr != @near${id} goto flows_far${id}`,
    ...record(near),
    lost,
    "  }",
  ];
}

/** Records a SYN+ACK. It must not look up the sets of flows, because a lookup increments their counters. */
function answerChain(family: Family): string[] {
  const { id, ip } = family;
  const { near, far } = answerSets(family);
  return [
    `  chain answers${id} {`,
    `    ${ip} saddr @near${id} update @${near} { ${ip} saddr . meta l4proto . th sport } accept`,
    `    ${ip} saddr != @near${id} update @${far} { meta l4proto . th sport } accept`,
    `    counter comment "${LOST}"`,
    "  }",
  ];
}

function hookLines(exempt: readonly string[]): string[] {
  const byFamily = (chain: string, match = "") =>
    FAMILIES.map(({ id, nfproto }) => `    ${match}meta nfproto ${nfproto} goto ${chain}${id}`);
  // A tunnel or a heartbeat stays established for months, and the agent lists only open TCP and UDP connections.
  const otherProtocols = `meta l4proto != { ${Object.values(L4).join(", ")} }`;
  return [
    "  chain begun {",
    // If a connection predates tracking, its first tracked packet may be a reply. Record only SYNs.
    "    tcp flags & (syn | ack) != syn accept",
    // Not `oif "lo"`: after a route's DNAT, `oif` is still the interface of the original destination.
    "    fib daddr type local accept",
    ...exempt.map((match) => `    ${match} accept`),
    ...byFamily("flows"),
    "  }",
    // Runs after routes have translated or rejected the destination, and before the outbound rules.
    "  chain output {",
    "    type filter hook output priority filter + 5; policy accept;",
    "    ct state new,untracked jump begun",
    `    ${otherProtocols} ct state established ct direction original jump begun`,
    "  }",
    // Runs before NAT restores the address that the client dialled.
    "  chain input {",
    "    type filter hook input priority filter - 1; policy accept;",
    ...byFamily("answers", 'tcp flags & (syn | ack) == (syn | ack) iif != "lo" '),
    "  }",
  ];
}
