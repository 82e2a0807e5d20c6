/** The short-lived table that turns the packets of some TCP connections into resets. README.md explains it. */
import {
  FAMILIES,
  type Family,
  familyOf,
  SET_SENT_LABEL,
  type Tuple,
  toScript,
} from "@ringwall/nftables";

/** A connection to reset, as the packets of each end look before NAT. */
export interface Ending {
  /** The end on this host, or behind it. */
  readonly near: Tuple;
  readonly far: Tuple;
}

/** One user of resets. Each has its own table. */
export interface ResetKind {
  readonly table: string;
  readonly nearEnd: "client" | "server";
  /** The socket priority by which the table knows its probes. Setting it needs a capability. */
  readonly priority: number;
  /** True if it resets only calls that a route has translated. */
  readonly isRouted?: true;
}

export const RESET_KINDS = {
  cut: { table: "inet ringwall_reset_cut", nearEnd: "server", priority: 0x7277_0001 },
  routes: {
    table: "inet ringwall_reset_routes",
    nearEnd: "client",
    priority: 0x7277_0002,
    isRouted: true,
  },
  guests: {
    table: "inet ringwall_reset_guests",
    nearEnd: "client",
    priority: 0x7277_0003,
    isRouted: true,
  },
  cutOutbound: { table: "inet ringwall_reset_cut_out", nearEnd: "client", priority: 0x7277_0004 },
  cutGuests: { table: "inet ringwall_reset_cut_guests", nearEnd: "server", priority: 0x7277_0005 },
  cutGuestsOutbound: {
    table: "inet ringwall_reset_cut_guests_out",
    nearEnd: "client",
    priority: 0x7277_0006,
  },
} as const satisfies Record<string, ResetKind>;

/** The end that gets a reset when the near end sends a segment. */
export type Target = "far" | "near";

/** The probe for the table's connection N is dialled at this loopback port plus N. */
export const FIRST_PROBE_PORT = 10_000;
export const MAX_ENDINGS = 16_384;

/** The elements expire, so that a table which a killed agent has left does nothing. */
const LIFETIME = "timeout 5m;";
/** After conntrack (-200) and the guests' source checks (-190), and before NAT (-110). */
const BEFORE_NAT = -180;
const BEFORE_CONNTRACK = -310;
/** Outside the priorities of all filters. */
const [FIRST, LAST] = [-1000, 1000];

const IP = {
  ip: { suffix: 4, type: "ipv4_addr", loopback: "127.0.0.1", countedHeaderBytes: 20 },
  ip6: { suffix: 6, type: "ipv6_addr", loopback: "::1", countedHeaderBytes: 0 },
} as const;

/** The possible lengths of a TCP header, in words of four bytes. */
const HEADER_WORDS = Array.from({ length: 11 }, (_, at) => 5 + at);
const REJECT = "meta l4proto tcp reject with tcp reset";

/**
 * `tcp flags set` also writes the header's length, and has no effect on Linux 7.3. A raw write leaves the
 * checksum alone. So the urgent pointer first offsets the new bit, and is then cleared with a checksum update.
 */
const SET_RST = "@th,109,1 set 1 @th,144,16 set 0xfffb tcp urgptr set 0";
/** For a probe, whose checksum the kernel has yet to compute. */
const SET_ACK = "@th,107,1 set 1";

/** Formats a tuple as nft lists an element. */
export function tupleText({ source, sourcePort, destination, destinationPort }: Tuple): string {
  return `${source} . ${sourcePort} . ${destination} . ${destinationPort}`;
}

/** Returns the set of the near ends that have shown that their socket is closed. */
export function closedSet(family: Family): string {
  return `closed${IP[family].suffix}`;
}

/** Returns the script that deletes the table, if it exists. */
export function removalScript({ table }: ResetKind): string {
  return toScript([`add table ${table}`, `delete table ${table}`]);
}

/** Returns the script that replaces the table. */
export function resetScript(kind: ResetKind, endings: readonly Ending[], target: Target): string {
  const lines = [
    ...FAMILIES.flatMap((family) => declarations(family, endings)),
    ...segmentChains(kind, target),
    ...probeChains(kind),
  ];
  return removalScript(kind) + toScript([`table ${kind.table} {`, ...lines, "}"]);
}

/** Returns the script that changes the target of a loaded table. */
export function targetScript({ table }: ResetKind, target: Target): string {
  const rules = targetRules(target).map((rule) => `add rule ${table} to_target ${rule}`);
  return toScript([`flush chain ${table} to_target`, ...rules]);
}

function declarations(family: Family, endings: readonly Ending[]): string[] {
  const { suffix, type } = IP[family];
  const tuple = `${type} . inet_service . ${type} . inet_service`;
  const declare = (head: string, key: string, of: (ending: Ending, port: number) => string) => {
    const elements = endings.flatMap((ending, at) =>
      familyOf(ending.near.source) === family ? of(ending, FIRST_PROBE_PORT + at) : [],
    );
    const content = elements.length === 0 ? "" : ` elements = { ${elements.join(", ")} };`;
    return `${head}${suffix} { type ${key}; ${LIFETIME}${content} }`;
  };
  const map = (name: string, value: string, field: keyof Tuple) =>
    declare(`map ${name}`, `inet_service : ${value}`, ({ near }, at) => `${at} : ${near[field]}`);
  return [
    declare("set near", tuple, ({ near }) => tupleText(near)),
    declare("set far", tuple, ({ far }) => tupleText(far)),
    `set ${closedSet(family)} { type ${tuple}; flags dynamic; size ${MAX_ENDINGS}; }`,
    map("near_address", type, "source"),
    map("near_port", "inet_service", "sourcePort"),
    map("peer_address", type, "destination"),
    map("peer_port", "inet_service", "destinationPort"),
  ];
}

/** Returns the chains for the segments that the two ends send. */
function segmentChains({ nearEnd, isRouted }: ResetKind, target: Target): string[] {
  const key = (family: Family) => `${family} saddr . tcp sport . ${family} daddr . tcp dport`;
  const lookup = (end: Target, family: Family) => `${key(family)} @${end}${IP[family].suffix}`;
  const dispatch = FAMILIES.flatMap((family) => [
    `${lookup("near", family)} goto from_near${IP[family].suffix}`,
    `${lookup("far", family)} goto from_far`,
  ]);
  const fromNear = (family: Family) => {
    const noteClosed = `add @${closedSet(family)} { ${key(family)} }`;
    return chain(`from_near${IP[family].suffix}`, [
      // The answers to a probe that finds no socket, or only a listening one.
      `tcp flags & rst == rst tcp sequence 0 ${noteClosed} drop`,
      `tcp flags & (syn | ack) == syn | ack ${noteClosed} ${REJECT}`,
      // A new connection from the same port.
      `tcp flags & syn == syn ${noteClosed} accept`,
      `${key(family)} @${closedSet(family)} accept`,
      "tcp flags & rst == rst accept",
      "goto to_target",
    ]);
  };
  return [
    ...chain("to_target", targetRules(target)),
    ...FAMILIES.flatMap(fromNear),
    ...chain("from_far", [
      "tcp flags & (syn | rst) != 0 accept",
      // A direct connection to the endpoint may have taken over the port.
      ...(isRouted ? ["ct status & dnat == 0 accept"] : []),
      REJECT,
    ]),
    ...chain("arriving", [
      hook("filter", "prerouting", BEFORE_NAT),
      'iif "lo" accept',
      // The reset for a published port's server is a packet of this host, which outbound rules may deny.
      ...(nearEnd === "server"
        ? FAMILIES.map((family) => `${lookup("near", family)} ${SET_SENT_LABEL}`)
        : []),
      ...dispatch,
    ]),
    ...chain("leaving", [hook("filter", "output", BEFORE_NAT), ...dispatch]),
  ];
}

/** Only a segment without data is passed on as a reset, because a reset would carry that data along. */
function targetRules(target: Target): string[] {
  if (target === "near") return [REJECT];
  const empty = FAMILIES.flatMap((family) =>
    HEADER_WORDS.map(
      (words) => `${family} length ${IP[family].countedHeaderBytes + 4 * words} tcp doff ${words}`,
    ),
  );
  return [
    "tcp flags & (fin | ack) != ack drop",
    ...empty.map((match) => `${match} tcp urgptr 0 ${SET_RST} accept`),
    "drop",
  ];
}

/**
 * Returns the chains that turn a SYN to a loopback port into a probe. Filters see it as a packet from the
 * host's loopback address. It has the peer's address only while it is routed, and when it leaves.
 */
function probeChains({ nearEnd, priority }: ResetKind): string[] {
  const isProbe = `meta priority ${(priority >>> 16).toString(16)}:${(priority & 0xffff).toString(16)}`;
  const rules = (
    statements: (set: (field: string, map: string) => string, family: Family) => string[],
  ) =>
    FAMILIES.map((family) => {
      const { suffix } = IP[family];
      const set = (field: string, map: string) => `${field} set tcp dport map @${map}${suffix}`;
      return [isProbe, `meta nfproto ipv${suffix}`, ...statements(set, family)].join(" ");
    });
  // A stateful firewall in the near end passes only the step of the handshake that its peer has sent.
  const flags = nearEnd === "client" ? [SET_ACK] : [];
  return [
    ...chain("probe_untracked", [hook("filter", "output", BEFORE_CONNTRACK), `${isProbe} notrack`]),
    ...chain("probe_routed", [
      hook("route", "output", LAST),
      ...rules((set, ip) => [
        set(`${ip} saddr`, "peer_address"),
        set(`${ip} daddr`, "near_address"),
      ]),
    ]),
    ...chain("probe_filtered", [
      hook("filter", "postrouting", FIRST),
      ...rules((_, ip) => [`${ip} saddr set ${IP[ip].loopback}`]),
    ]),
    ...chain("probe_sent", [
      hook("filter", "postrouting", LAST),
      ...rules((set, ip) => [
        set(`${ip} saddr`, "peer_address"),
        set("tcp sport", "peer_port"),
        set("tcp dport", "near_port"),
        ...flags,
      ]),
      // A probe that could not be rewritten must not reach a program on the loopback port.
      ...rules((_, ip) => [`${ip} daddr ${IP[ip].loopback} drop`]),
    ]),
  ];
}

function hook(type: string, name: string, priority: number): string {
  return `type ${type} hook ${name} priority ${priority}; policy accept;`;
}

function chain(name: string, lines: readonly string[]): string[] {
  return [`chain ${name} {`, ...lines, "}"];
}
