import {
  DIRECTIONS,
  type Direction,
  GUEST_ESSENTIAL,
  GUEST_HOOKS,
  HOST_TRAFFIC,
  L4,
  PORT_L4,
} from "@ringwall/nftables";
import { FAMILIES, FLOW_TIMEOUT_S, LOST, tableLayout } from "../tables/inbound-layout.ts";
import { disjointNets } from "../tables/source-aggregation.ts";

/**
 * The table in which the kernel records the flows of all guests. Each key starts with the guest's
 * address, so neither its rules nor its sets depend on the number of guests.
 */
const GUEST_FLOW_TABLE = "inet ringwall_seen_guests";

/** Capacities of the sets, which all guests share. */
const SIZE = { near: 65_536, hosts: 4096, nets: 16_384, answered: 131_072, guests: 16_384 };

/** How long an address is barred from a set after it took too much of it, in seconds. */
const MUTE_S = 3600;

const PORT_PROTOCOLS = `{ ${Object.values(PORT_L4).join(", ")} }`;

type Family = (typeof FAMILIES)[number];

/** A set of flows, keyed by guest address, remote address, protocol and port. */
export interface FlowSet {
  readonly name: string;
  readonly size: number;
  readonly isFar: boolean;
  /** True if remote addresses are shortened to their /24 or /48. */
  readonly isMasked: boolean;
  /** The set of the guest addresses that may not use this set. Absent if a full set loses no flows. */
  readonly muted?: string;
}

/** Returns the sets of one direction and family. A flow goes to the first of `flows` that takes it. */
export function guestSets(direction: Direction, { id }: Family) {
  const prefix = `${direction}${id}`;
  const set = (kind: "near" | "hosts" | "nets"): FlowSet => ({
    name: `${prefix}_${kind}`,
    size: SIZE[kind],
    isFar: kind !== "near",
    isMasked: kind === "nets",
    ...(kind !== "hosts" && { muted: `${prefix}_${kind}_muted` }),
  });
  return {
    // As on a host, far destinations are recorded individually while there is room.
    flows: [set("near"), ...(direction === "outbound" ? [set("hosts")] : []), set("nets")],
    answered: `${prefix}_answered`,
    /** Counts, by guest address, the connections that no set took. */
    lost: `${prefix}_lost`,
  };
}

function setLines(family: Family): string[] {
  const { id, ip } = family;
  const flags = `flags dynamic,timeout; timeout ${FLOW_TIMEOUT_S}s;`;
  const address = `typeof ${ip} saddr`;
  const key = `${address} . ${ip} daddr . meta l4proto . th dport`;
  return [
    ...["near", "guests"].map((name) => `  set ${name}${id} { ${address}; flags interval; }`),
    ...DIRECTIONS.flatMap((direction) => {
      const { flows, answered, lost } = guestSets(direction, family);
      return [
        ...flows.map(
          ({ name, size }) => `  set ${name} { ${key}; size ${size}; ${flags} counter; }`,
        ),
        ...flows
          .flatMap(({ muted }) => muted ?? [])
          .map((name) => `  set ${name} { ${address}; flags timeout; timeout ${MUTE_S}s; }`),
        `  set ${answered} { ${key}; size ${SIZE.answered}; ${flags} }`,
        `  set ${lost} { ${address}; size ${SIZE.guests}; ${flags} counter; }`,
      ];
    }),
  ];
}

/**
 * An update of a full set aborts its rule, so the packet reaches the next one. A recorded packet
 * returns, because a connection between two guests is recorded for both.
 */
function recordingChains(direction: Direction, family: Family): string[] {
  const { id, ip, mask } = family;
  const { flows, answered, lost } = guestSets(direction, family);
  const ends = [`${ip} saddr`, `${ip} daddr`] as const;
  const [guest, remote] = direction === "outbound" ? ends : [ends[1], ends[0]];
  const distance = (address: string, isFar: boolean) =>
    `${address} ${isFar ? "!= " : ""}@near${id}`;
  const shorten = (address: string, isMasked: boolean) =>
    isMasked ? `${address} & ${mask}` : address;
  const record = ({ name, isFar, isMasked, muted }: FlowSet) => {
    const match = [distance(remote, isFar), ...(muted ? [`${guest} != @${muted}`] : [])].join(" ");
    const key = `${guest} . ${shorten(remote, isMasked)} . meta l4proto . th dport`;
    return [
      `    ${match} meta l4proto ${PORT_PROTOCOLS} update @${name} { ${key} } return`,
      `    ${match} meta l4proto != ${PORT_PROTOCOLS} update @${name} { ${key} & 0 } return`,
    ];
  };
  // In a reply, the two addresses are swapped.
  const answer = (isFar: boolean) =>
    `    ${distance(guest, isFar)} update @${answered} { ${remote} . ${shorten(guest, isFar)} . meta l4proto . th sport } return`;
  return [
    `  chain ${direction}${id} {`,
    ...GUEST_ESSENTIAL[direction].map(({ match }) => `    ${match} return`),
    ...flows.flatMap(record),
    `    update @${lost} { ${guest} } return`,
    `    counter comment "${LOST}"`,
    "  }",
    `  chain answers_${direction}${id} {`,
    ...[false, true].map(answer),
    `    counter comment "${LOST}"`,
    "  }",
  ];
}

function hookLines(): string[] {
  const jumps = (chain: string, field: string) =>
    FAMILIES.map(({ id, ip }) => `    ${ip} ${field} @guests${id} jump ${chain}${id}`);
  // If a connection predates tracking, its first tracked packet may be a reply. Record only SYNs.
  const skipOlder = "    tcp flags & (syn | ack) != syn accept";
  // A tunnel or a heartbeat stays established for months, and the agent lists only open TCP and UDP connections.
  const otherProtocols = `meta l4proto != { ${Object.values(L4).join(", ")} }`;
  const hook = ({ hook: name, priority }: { hook: string; priority: number }, chain: string) => [
    `  chain ${name} {`,
    `    type filter hook ${name} priority ${priority - 1}; policy accept;`,
    `    ct state new,untracked jump ${chain}`,
    `    ${otherProtocols} ct state established ct direction original jump ${chain}`,
  ];
  return [
    "  chain passing {",
    skipOlder,
    `    ${HOST_TRAFFIC} accept`,
    ...jumps("outbound", "saddr"),
    ...jumps("inbound", "daddr"),
    "  }",
    "  chain to_host {",
    skipOlder,
    ...jumps("outbound", "saddr"),
    "  }",
    "  chain replies {",
    ...jumps("answers_inbound", "saddr"),
    ...jumps("answers_outbound", "daddr"),
    "  }",
    // Both run just before the guests' rules: services are translated, and sources are not.
    ...hook(GUEST_HOOKS.outbound, "passing"),
    "    tcp flags & (syn | ack) == (syn | ack) jump replies",
    "  }",
    ...hook(GUEST_HOOKS.to_host, "to_host"),
    "  }",
  ];
}

export const GUEST_FLOW_LAYOUT = tableLayout(GUEST_FLOW_TABLE, [
  ...FAMILIES.flatMap(setLines),
  ...FAMILIES.flatMap((family) => DIRECTIONS.flatMap((each) => recordingChains(each, family))),
  ...hookLines(),
]);

/** Returns the script that sets the prefixes whose traffic is recorded. */
export function guestPrefixScript(prefixes: readonly string[]): string {
  const nets = disjointNets(prefixes);
  return FAMILIES.flatMap(({ id }) => [
    `flush set ${GUEST_FLOW_TABLE} guests${id}\n`,
    ...(nets[id].length === 0
      ? []
      : [`add element ${GUEST_FLOW_TABLE} guests${id} { ${nets[id].join(", ")} }\n`]),
  ]).join("");
}
