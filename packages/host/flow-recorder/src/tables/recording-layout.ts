import { createHash } from "node:crypto";
import { AGGREGATE_PREFIX_LENGTH } from "@ringwall/addresses";
import {
  type Chain,
  type DynamicSet,
  disjointNets,
  L4,
  type LiveTable,
  nearNets,
  PORT_L4,
  SetElements,
  type Table,
} from "@ringwall/nftables";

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

export type Family = (typeof FAMILIES)[number];

export const EXPIRING = `flags dynamic,timeout; timeout ${FLOW_TIMEOUT_S}s;`;
export const COUNT_LOST = `counter comment "${LOST}"`;
export const PORT_PROTOCOLS = `{ ${Object.values(PORT_L4).join(", ")} }`;
/** If a connection predates tracking, its first tracked packet may be a reply. Record only SYNs. */
export const SKIP_OLDER = "tcp flags & (syn | ack) != syn accept";
/** A tunnel or a heartbeat stays established for months, and the agent lists only open TCP and UDP connections. */
export const LONG_LIVED = `meta l4proto != { ${Object.values(L4).join(", ")} } ct state established ct direction original`;

export interface LayoutSet extends DynamicSet {
  /** Present if the agent fills the set, and not the kernel. */
  readonly prefixes?: { readonly holds: "near" | "guests"; readonly family: Family["id"] };
}

/** The sets and chains of a table that records flows. */
export interface RecordingLayout {
  /** Family and name. */
  readonly name: string;
  readonly sets: readonly LayoutSet[];
  readonly chains: readonly Chain[];
  /** A live table with another hash is recreated, unless `upgradesFrom` has that hash. */
  readonly hash: string;
  /** The hash that the layout for the same kind of host had in the last release, if it differs. */
  readonly formerHash?: string;
  /** Replaces the empty chain of the same name, if the kernel supports its rules. */
  readonly optional?: Chain;
  /** Layouts that a kernel may still have, and whose sets this one declares unchanged, with their numbers of rules and base chains. */
  readonly upgradesFrom?: readonly { hash: string; rules: number; hooks: number }[];
  /** The chains that all those layouts have, and that an upgrade deletes. Default: none. */
  readonly retiredChains?: readonly string[];
  /** The layout to upgrade to once the agent learns names, which only single addresses can have. */
  readonly withNames?: RecordingLayout;
  /** The layout to upgrade to once the agent follows a container engine. */
  readonly withContainers?: RecordingLayout;
}

export function recordingLayout(
  name: string,
  sets: readonly LayoutSet[],
  chains: readonly Chain[],
): RecordingLayout {
  // Tables in the kernel carry hashes of this text, so its format must stay.
  const text = [
    ...sets.map(({ declaration }) => `  ${declaration}`),
    ...chains.map(
      (each) =>
        `${[`  chain ${each.name} {`, each.hook, ...each.rules].filter(Boolean).join("\n    ")}\n  }`,
    ),
  ].join("\n");
  return { name, sets, chains, hash: createHash("sha256").update(text).digest("hex").slice(0, 8) };
}

/** Returns `base` with other chains, and any further sets. A live table of `base` is upgraded in place, and keeps its flows. */
export function extendLayout(
  base: RecordingLayout,
  chains: readonly Chain[],
  sets: readonly LayoutSet[] = base.sets,
): RecordingLayout {
  const { name, hash, optional, upgradesFrom = [] } = base;
  const required = base.chains.flatMap(({ rules }) => rules).length;
  const hooks = base.chains.filter(({ hook }) => hook !== "").length;
  const counts = optional ? [required, required + optional.rules.length] : [required];
  return {
    ...base,
    ...recordingLayout(name, sets, chains),
    upgradesFrom: [...upgradesFrom, ...counts.map((rules) => ({ hash, rules, hooks }))],
  };
}

/** Returns a layout's table. `exact` is recorded individually, and `guests` are the guests' prefixes. */
export function buildTable(
  { name, sets, chains }: RecordingLayout,
  exact: readonly string[],
  guests: readonly string[],
): Table {
  const nets = { near: nearNets(exact), guests: disjointNets(guests) };
  const addressSets = sets.flatMap(({ name: set, prefixes }) => {
    if (prefixes === undefined) return [];
    const elements = SetElements.of(nets[prefixes.holds][prefixes.family].sort());
    return { name: set, type: `ipv${prefixes.family}_addr` as const, interval: true, elements };
  });
  return { name, addressSets, dynamicSets: sets.filter((set) => !set.prefixes), chains };
}

/** Adds a chain to a table, in place of any with the same name. */
export function withChain(table: Table, chain: Chain): Table {
  return { ...table, chains: [chain, ...table.chains.filter(({ name }) => name !== chain.name)] };
}

/** Starts the `lost` counters at their live values, because rewriting a rule resets its counter. */
export function withLostCounts(table: Table, live: LiveTable): Table {
  const chains = table.chains.map((chain) => {
    const found = live.rules.find((rule) => rule.chain === chain.name && rule.comment === LOST);
    const counted = `counter packets ${found?.packets ?? 0} bytes 0 comment "${LOST}"`;
    return { ...chain, rules: chain.rules.map((rule) => (rule === COUNT_LOST ? counted : rule)) };
  });
  return { ...table, chains };
}

/** Returns the names of the `since_…` chain and of any `upgraded_…` chains, oldest first. */
export function markersOf({ chains }: LiveTable): string[] {
  const named = (prefix: string) => [...chains.keys()].filter((name) => name.startsWith(prefix));
  const [since] = named(SINCE_CHAIN);
  const upgrades = named(UPGRADED_CHAIN).sort((a, b) => sinceOf(a) - sinceOf(b));
  return since === undefined ? [] : [since, ...upgrades];
}

/** Returns the hash of the layout that a live table claims to have. */
export function hashOf(live: LiveTable): string | undefined {
  return markersOf(live).at(-1)?.split("_")[1];
}

/** True for an intact table of a layout in `upgradesFrom`, whose rules can be replaced in place. */
export function isUpgradable({ upgradesFrom = [] }: RecordingLayout, live: LiveTable): boolean {
  const known = upgradesFrom.find(
    ({ hash, rules }) => hash === hashOf(live) && rules === live.rules.length,
  );
  const hooks = [...live.chains.values()].filter(Boolean).length;
  return !live.isDormant && known?.hooks === hooks;
}

export function dynamicSet(name: string, body: string): LayoutSet {
  return { name, declaration: `set ${name} { ${body} }` };
}

export function prefixSet(holds: "near" | "guests", family: Family["id"], key: string): LayoutSet {
  const set = dynamicSet(holds + family, `typeof ${key}; flags interval;`);
  return { ...set, prefixes: { holds, family } };
}

/** Returns the name of the chain that marks a table as complete since `nowS` (Unix seconds). */
export function sinceName(nowS: number, random: string, hash = "none"): string {
  return `${SINCE_CHAIN}${hash}_${nowS}_${random}`;
}

/** Returns the Unix time in seconds from a `since_…` or `upgraded_…` chain name. */
export function sinceOf(table: string): number {
  return Number(table.split("_")[2]);
}
