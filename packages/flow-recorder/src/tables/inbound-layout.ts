import { createHash } from "node:crypto";
import {
  ADDRESSED_CHAIN,
  ADDRESSED_HERE,
  DIALLED_PORT,
  ESSENTIAL_TRAFFIC,
  L4,
  REDIRECTED_HERE,
} from "@ringwall/nftables";
import { AGGREGATE_PREFIX_LENGTH, nearNets } from "./source-aggregation.ts";

/**
 * The table in which the kernel records inbound flows. It is separate from the policy table, so
 * that it survives policy loads.
 */
export const FLOW_TABLE = "inet ringwall_seen";

/** Capacity of each flow set. */
export const FLOW_SET_SIZE = 16_384;

/** Timeout of a flow entry after its last update, in seconds: a day, plus an hour to read it. */
export const FLOW_TIMEOUT_S = 25 * 3600;

/** Comment on the rules that count what a full set could not record. */
export const LOST = "lost";

/** Name prefix of an empty chain that records since when the table has been complete. */
export const SINCE_CHAIN = "since_";

/** Name prefix of an empty chain that records the layout and time of an in-place upgrade. */
export const UPGRADED_CHAIN = "upgraded_";

/** Ports at which a UDP datagram found a socket. */
export const OPEN_UDP_SET = "open_udp_ports";

/** Dialled ports of connections that the host forwarded to a container or another machine. */
export const PUBLISHED_SET = "published_ports";

/** The chain that fills `OPEN_UDP_SET`. It stays empty on a kernel that cannot look up sockets. */
export const SOCKET_CHAIN = "udp_sockets";

/** Rules that `socketScript` adds to `SOCKET_CHAIN`. */
export const SOCKET_RULES = 2;

/** Every TCP and UDP port fits, so the sets of ports never lose an entry. */
const PORT_SET_SIZE = 2 * 65_536;

/**
 * Parameters for IPv4 and IPv6. Sources that are not near (see source-aggregation.ts) are aggregated by prefix in
 * separate sets, so that internet traffic can't fill the sets for the fleet.
 */
export const FAMILIES = [
  {
    id: "4",
    nfproto: "ipv4",
    ip: "ip",
    bits: 32,
    length: AGGREGATE_PREFIX_LENGTH[4],
    mask: "255.255.255.0",
  },
  {
    id: "6",
    nfproto: "ipv6",
    ip: "ip6",
    bits: 128,
    length: AGGREGATE_PREFIX_LENGTH[6],
    mask: "ffff:ffff:ffff::",
  },
] as const;

const DISTANCES = ["near", "far"] as const;

/** The definition of a table that records flows, and the properties by which a listing is recognised as intact. */
export interface TableLayout {
  /** Family and name. */
  readonly table: string;
  /** Sets and chains, without the elements of the near sets. */
  readonly definition: readonly string[];
  readonly hash: string;
  /** Number of base chains. */
  readonly hooks: number;
  /** Number of rules, excluding those of `SOCKET_CHAIN`. */
  readonly rules: number;
}

/** Names of the sets of one family and distance. */
export function flowSetNames(distance: (typeof DISTANCES)[number], family: string) {
  const of = (kind: string) => `${distance}${family}_${kind}`;
  return {
    ports: of("ports"),
    other: of("other"),
    answered: of("answered"),
    redirected: of("redirected"),
  };
}

/** Returns the script that recreates the table with empty sets, in one transaction. */
export function flowTableScript(
  exact: readonly string[],
  layout = INBOUND_LAYOUT,
  addressScript = nearScript(exact, layout),
): string {
  return [
    removeFlowTableScript(layout).trimEnd(),
    `table ${layout.table} {`,
    ...layout.definition,
    "}",
    addressScript,
  ].join("\n");
}

/**
 * The script that records which UDP ports have a socket when a datagram arrives. It is loaded separately because it
 * needs the kernel module nft_socket. nft has no plain test for a socket, but `socket transparent` ends the rule when
 * there is none, so its two values together match every socket.
 */
export function socketScript(): string {
  const record = `update @${OPEN_UDP_SET} { meta l4proto . th dport }`;
  return Array.from(
    { length: SOCKET_RULES },
    (_, value) => `add rule ${FLOW_TABLE} ${SOCKET_CHAIN} socket transparent ${value} ${record}\n`,
  ).join("");
}

/** The script that replaces the table's rules and adds missing sets, in one transaction. Sets keep their members. */
export function upgradeScript(exact: readonly string[]): string {
  return [
    `flush table ${FLOW_TABLE}`,
    `table ${FLOW_TABLE} {`,
    ...TABLE_DEFINITION,
    "}",
    nearScript(exact),
  ].join("\n");
}

/** Returns an idempotent script that deletes the table. */
export function removeFlowTableScript({ table }: TableLayout): string {
  return `table ${table}\ndelete table ${table}\n`;
}

/**
 * Returns the script that sets which addresses are recorded individually: the private ranges plus the
 * CIDRs in `exact`.
 */
export function nearScript(exact: readonly string[], { table } = INBOUND_LAYOUT): string {
  const members = nearNets(exact);
  return FAMILIES.flatMap(({ id }) => [
    `flush set ${table} near${id}`,
    `add element ${table} near${id} { ${members[id].join(", ")} }`,
  ])
    .concat("")
    .join("\n");
}

function setLines(): string[] {
  const flags = `size ${FLOW_SET_SIZE}; flags dynamic,timeout; timeout ${FLOW_TIMEOUT_S}s;`;
  return FAMILIES.flatMap(({ id, ip }) => [
    `  set near${id} { typeof ${ip} saddr; flags interval; }`,
    ...DISTANCES.flatMap((distance) => {
      const { ports, other, answered, redirected } = flowSetNames(distance, id);
      return [
        // The delivered port, then the dialled one.
        `  set ${redirected} { typeof ${ip} saddr . meta l4proto . th dport . th dport; ${flags} counter; }`,
        `  set ${ports} { typeof ${ip} saddr . meta l4proto . th dport; ${flags} counter; }`,
        `  set ${other} { typeof ${ip} saddr . meta l4proto; ${flags} counter; }`,
        `  set ${answered} { typeof ${ip} saddr . th dport; ${flags} }`,
      ];
    }),
  ]);
}

/** Declared, and so listed, after the sets of flows: a listing that has a flow also has the flow's port. */
function portSetLines(): string[] {
  const flags = `size ${PORT_SET_SIZE}; flags dynamic,timeout; timeout ${FLOW_TIMEOUT_S}s;`;
  return [OPEN_UDP_SET, PUBLISHED_SET].map(
    (name) => `  set ${name} { typeof meta l4proto . th dport; ${flags} }`,
  );
}

/**
 * Returns the chains that record flows and TCP answers. An update of a full set aborts its rule, so
 * the packet falls through to the `lost` counter. A recorded packet leaves with `accept`, which
 * does not bypass later tables.
 */
function recordingChains(): string[] {
  const withPorts = `meta l4proto { ${L4.tcp}, ${L4.udp} }`;
  const lost = `    counter comment "${LOST}"`;
  return FAMILIES.flatMap(({ id, ip, mask }) =>
    DISTANCES.flatMap((distance) => {
      const { ports, other, answered, redirected } = flowSetNames(distance, id);
      const isNear = distance === "near";
      const address = (field: string) => `${ip} ${field}${isNear ? "" : ` & ${mask}`}`;
      const first = (chain: string, field: string) =>
        isNear ? [`    ${ip} ${field} != @near${id} goto ${chain}_far${id}`] : [];
      return [
        `  chain from_${distance}${id} {`,
        ...first("from", "saddr"),
        ...[L4.tcp, L4.udp].map(
          (protocol) =>
            `    ${REDIRECTED_HERE} meta l4proto ${protocol} update @${redirected} { ${address("saddr")} . meta l4proto . th dport . ${DIALLED_PORT} } accept`,
        ),
        `    ${withPorts} update @${ports} { ${address("saddr")} . meta l4proto . th dport } accept`,
        `    meta l4proto != { ${L4.tcp}, ${L4.udp} } update @${other} { ${address("saddr")} . meta l4proto } accept`,
        lost,
        "  }",
        `  chain to_${distance}${id} {`,
        ...first("to", "daddr"),
        `    update @${answered} { ${address("daddr")} . tcp sport } accept`,
        lost,
        "  }",
        `  chain from_published_${distance}${id} {`,
        ...first("from_published", "saddr"),
        ...[L4.tcp, L4.udp].map(
          (protocol) =>
            `    meta l4proto ${protocol} update @${ports} { ${address("saddr")} . meta l4proto . ${DIALLED_PORT} } accept`,
        ),
        lost,
        "  }",
        `  chain to_published_${distance}${id} {`,
        ...first("to_published", "daddr"),
        `    meta l4proto ${L4.tcp} update @${answered} { ${address("daddr")} . ${DIALLED_PORT} } accept`,
        lost,
        "  }",
      ];
    }),
  );
}

function hookLines(): string[] {
  // Rules instead of a verdict map: see `declaration` in ../nftables/script.ts.
  const byFamily = (chain: string, match = "") =>
    FAMILIES.map(
      ({ id, nfproto }) => `    ${match}meta nfproto ${nfproto} goto ${chain}_near${id}`,
    );
  const answer = "tcp flags & (syn | ack) == (syn | ack) ";
  // If a connection predates tracking, its first tracked packet may be a reply. Record only SYNs.
  const older = "tcp flags & (syn | ack) != syn";
  // A tunnel or a heartbeat stays established for months, and the agent lists only open TCP and UDP connections.
  const otherProtocols = `meta l4proto != { ${Object.values(L4).join(", ")} }`;
  return [
    `  chain ${SOCKET_CHAIN} {`,
    "  }",
    "  chain vital {",
    ...ESSENTIAL_TRAFFIC.map(({ match }) => `    ${match} accept`),
    "  }",
    "  chain begun {",
    `    ${older} accept`,
    `    meta l4proto != ${L4.tcp} jump vital`,
    `    meta l4proto ${L4.udp} jump ${SOCKET_CHAIN}`,
    ...byFamily("from"),
    "  }",
    "  chain input {",
    "    type filter hook input priority filter - 1; policy accept;",
    '    ct state new,untracked iif != "lo" jump begun',
    `    ${otherProtocols} ct state established ct direction original iif != "lo" jump begun`,
    "  }",
    "  chain output {",
    "    type filter hook output priority filter + 1; policy accept;",
    ...byFamily("to", `${answer}oif != "lo" `),
    "  }",
    `  chain ${ADDRESSED_CHAIN.name} {`,
    ...[ADDRESSED_CHAIN.hook, ...ADDRESSED_CHAIN.rules].map((line) => `    ${line}`),
    "  }",
    "  chain forward {",
    "    type filter hook forward priority filter - 1; policy accept;",
    ...[L4.tcp, L4.udp].map(
      (protocol) =>
        `    ct state new ${ADDRESSED_HERE} meta l4proto ${protocol} update @${PUBLISHED_SET} { meta l4proto . ${DIALLED_PORT} }`,
    ),
    ...byFamily("from_published", `ct state new ${ADDRESSED_HERE} `),
    ...byFamily("to_published", `${ADDRESSED_HERE} ${answer}`),
    "  }",
  ];
}

/**
 * The table's definition, without the elements of the near sets. Sets come first, and each chain
 * precedes the chains that jump to it.
 */
const TABLE_DEFINITION = [...setLines(), ...portSetLines(), ...recordingChains(), ...hookLines()];

/**
 * The layout of the inbound table. A table with another hash is upgraded in place
 * (flow-table-upgrade.ts) or recreated.
 */
export const INBOUND_LAYOUT = tableLayout(FLOW_TABLE, TABLE_DEFINITION);

/** Returns the layout of a table with this definition. */
export function tableLayout(table: string, definition: readonly string[]): TableLayout {
  return {
    table,
    definition,
    hash: createHash("sha256").update(definition.join("\n")).digest("hex").slice(0, 8),
    hooks: definition.filter((line) => /^ {4}type /.test(line)).length,
    rules: definition.filter((line) => /^ {4}(?!type )/.test(line)).length,
  };
}

/** Returns the name of the chain that marks a table as complete since `nowS` (Unix seconds). */
export function sinceName(nowS: number, random: string, { hash } = INBOUND_LAYOUT): string {
  return `${SINCE_CHAIN}${hash}_${nowS}_${random}`;
}

/** The name of the chain that marks a table as having this layout since `nowS`. `sinceOf` reads that time. */
export function upgradedName(nowS: number): string {
  return `${UPGRADED_CHAIN}${INBOUND_LAYOUT.hash}_${nowS}`;
}

/** Returns the Unix time in seconds from a `since_…` or `upgraded_…` chain name. */
export function sinceOf(table: string): number {
  return Number(table.split("_")[2]);
}
