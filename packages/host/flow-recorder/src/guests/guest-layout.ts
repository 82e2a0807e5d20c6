import {
  baseChain,
  type Chain,
  DHCP_RENEWALS,
  DIRECTIONS,
  type Direction,
  GUEST_ESSENTIAL,
  GUEST_HOOKS,
  HOST_TRAFFIC,
  regularChain,
  WITHOUT_SYN,
} from "@ringwall/nftables";
import {
  COUNT_LOST,
  dynamicSet,
  EXPIRING,
  extendLayout,
  FAMILIES,
  type Family,
  type LayoutSet,
  LONG_LIVED,
  PORT_PROTOCOLS,
  prefixSet,
  type RecordingLayout,
  recordingLayout,
  SKIP_OLDER,
} from "../tables/recording-layout.ts";

/**
 * The table in which the kernel records the flows of all guests. Each key starts with the guest's
 * address, so neither its rules nor its sets depend on the number of guests.
 */
const GUEST_FLOW_TABLE = "inet ringwall_seen_guests";

/** Capacities of the sets, which all guests share. */
const SIZE = {
  near: 65_536,
  hosts: 4096,
  more_hosts: 32_768,
  nets: 16_384,
  answered: 131_072,
  guests: 16_384,
};

/** How long an address is barred from a set after it took too much of it, in seconds. */
const MUTE_S = 3600;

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
export function guestSets(direction: Direction, { id }: Family, hasNames: boolean) {
  const prefix = `${direction}${id}`;
  const set = (kind: "near" | "hosts" | "more_hosts" | "nets"): FlowSet => ({
    name: `${prefix}_${kind}`,
    size: SIZE[kind],
    isFar: kind !== "near",
    isMasked: kind === "nets",
    ...(!kind.endsWith("hosts") && { muted: `${prefix}_${kind}_muted` }),
  });
  const hosts = hasNames ? [set("hosts"), set("more_hosts")] : [set("hosts")];
  return {
    // As on a host, far destinations are recorded individually while there is room.
    flows: [set("near"), ...(direction === "outbound" ? hosts : []), set("nets")],
    answered: `${prefix}_answered`,
    /** Counts, by guest address, the connections that no set took. */
    lost: `${prefix}_lost`,
  };
}

function declareSets(family: Family, hasNames: boolean): LayoutSet[] {
  const { id, ip } = family;
  const address = `typeof ${ip} saddr`;
  const key = `${address} . ${ip} daddr . meta l4proto . th dport`;
  return [
    ...(["near", "guests"] as const).map((holds) => prefixSet(holds, id, `${ip} saddr`)),
    ...DIRECTIONS.flatMap((direction) => {
      const { flows, answered, lost } = guestSets(direction, family, hasNames);
      return [
        ...flows.map(({ name, size }) =>
          dynamicSet(name, `${key}; size ${size}; ${EXPIRING} counter;`),
        ),
        ...flows
          .flatMap(({ muted }) => muted ?? [])
          .map((name) => dynamicSet(name, `${address}; flags timeout; timeout ${MUTE_S}s;`)),
        dynamicSet(answered, `${key}; size ${SIZE.answered}; ${EXPIRING}`),
        dynamicSet(lost, `${address}; size ${SIZE.guests}; ${EXPIRING} counter;`),
      ];
    }),
  ];
}

/**
 * An update of a full set aborts its rule, so the packet reaches the next one. A recorded packet
 * returns, because a connection between two guests is recorded for both.
 */
function recordingChains(direction: Direction, family: Family, hasNames: boolean): Chain[] {
  const { id, ip, mask } = family;
  const { flows, answered, lost } = guestSets(direction, family, hasNames);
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
      `${match} meta l4proto ${PORT_PROTOCOLS} update @${name} { ${key} } return`,
      `${match} meta l4proto != ${PORT_PROTOCOLS} update @${name} { ${key} & 0 } return`,
    ];
  };
  // In a reply, the two addresses are swapped.
  const answer = (isFar: boolean) =>
    `${distance(guest, isFar)} update @${answered} { ${remote} . ${shorten(guest, isFar)} . meta l4proto . th sport } return`;
  return [
    regularChain(`${direction}${id}`, [
      ...GUEST_ESSENTIAL[direction].map(({ match }) => `${match} return`),
      ...(direction === "outbound" ? [`${DHCP_RENEWALS[ip]} return`] : []),
      ...flows.flatMap(record),
      `update @${lost} { ${guest} } return`,
      COUNT_LOST,
    ]),
    regularChain(`answers_${direction}${id}`, [...[false, true].map(answer), COUNT_LOST]),
  ];
}

function hookChains(): Chain[] {
  const jumps = (target: string, field: string) =>
    FAMILIES.map(({ id, ip }) => `${ip} ${field} @guests${id} jump ${target}${id}`);
  const hook = (
    { hook: name, priority }: { hook: string; priority: number },
    target: string,
    ...more: string[]
  ) =>
    baseChain(name, { hook: name, priority: priority - 1 }, [
      `${WITHOUT_SYN} accept`,
      `ct state new,untracked jump ${target}`,
      `${LONG_LIVED} jump ${target}`,
      ...more,
    ]);
  return [
    regularChain("passing", [
      SKIP_OLDER,
      `${HOST_TRAFFIC} accept`,
      ...jumps("outbound", "saddr"),
      ...jumps("inbound", "daddr"),
    ]),
    regularChain("to_host", [SKIP_OLDER, ...jumps("outbound", "saddr")]),
    regularChain("replies", [
      ...jumps("answers_inbound", "saddr"),
      ...jumps("answers_outbound", "daddr"),
    ]),
    // Both run just before the guests' rules: services are translated, and sources are not.
    hook(GUEST_HOOKS.outbound, "passing", "tcp flags & (syn | ack) == (syn | ack) jump replies"),
    hook(GUEST_HOOKS.to_host, "to_host"),
  ];
}

function allSets(hasNames: boolean): LayoutSet[] {
  return FAMILIES.flatMap((family) => declareSets(family, hasNames));
}

function allChains(hasNames: boolean): Chain[] {
  return [
    ...FAMILIES.flatMap((family) =>
      DIRECTIONS.flatMap((each) => recordingChains(each, family, hasNames)),
    ),
    ...hookChains(),
  ];
}

const WITHOUT_NAMES: RecordingLayout = {
  ...recordingLayout(GUEST_FLOW_TABLE, allSets(false), allChains(false)),
  upgradesFrom: [
    { hash: "765d834d", rules: 78, hooks: 2 },
    { hash: "fb6ad126", rules: 80, hooks: 2 },
  ],
};

export const GUEST_FLOW_LAYOUT: RecordingLayout = {
  ...WITHOUT_NAMES,
  withNames: extendLayout(WITHOUT_NAMES, allChains(true), allSets(true)),
};
