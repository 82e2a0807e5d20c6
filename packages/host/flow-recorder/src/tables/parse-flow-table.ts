import type { FlowKey, LiveTable } from "@ringwall/nftables";
import { isJsonObject } from "@ringwall/nftables";
import { flowSetNames, OPEN_UDP_SET, PUBLISHED_SET, SOCKET_CHAIN } from "./inbound-layout.ts";
import { answerSets, type DestinationSets, destinationSets } from "./outbound-layout.ts";
import { FAMILIES, FLOW_TIMEOUT_S, LOST, markersOf } from "./recording-layout.ts";

export type { FlowKey };

/** A flow entry in the kernel's flow table. */
export interface FlowTableEntry extends FlowKey {
  /** Connections since the entry was created. For unanswered traffic, every packet counts. */
  readonly packets: number;
  /** Seconds since the entry was last updated. */
  readonly idleS: number;
}

/** The dialled ports of flows that arrived only through a local redirect, by `formatFlowKey` of the delivered port. */
export type Redirects = ReadonlyMap<
  string,
  readonly { readonly port: number; readonly packets: number }[]
>;

/** A snapshot of the kernel's flow table. */
export interface FlowTableReading {
  /** Name of the `since_…` chain, which identifies this incarnation of the table. */
  readonly table: string;
  /** Name of the chain that marks an upgrade in place. Sets that the upgrade added are complete only since then. */
  readonly upgraded?: string;
  /** The flows. A locally redirected flow appears under its delivered port. */
  readonly members: readonly FlowTableEntry[];
  readonly redirects?: Redirects;
  /** Seconds since TCP was last answered, by `formatFlowKey`. */
  readonly answered: ReadonlyMap<string, number>;
  /** Connections or packets not recorded because a set was full, since the table was created. */
  readonly lost: number;
  /** TCP answers not recorded because a set was full, since the table was created. */
  readonly lostAnswers: number;
  /** Seconds since a datagram last found a socket, by `formatPortKey`. Absent if the kernel cannot look up sockets. */
  readonly openUdp?: ReadonlyMap<string, number>;
  /** Ports that the host passes on to containers or other machines, by `formatPortKey`. */
  readonly published?: ReadonlySet<string>;
  /** Ports that have a listening socket now, by `formatPortKey`. Absent if the sockets were not listed. */
  readonly listening?: ReadonlySet<string>;
}

type Fields = Readonly<Record<string, unknown>>;

/** Returns the string that identifies a flow in maps. */
export function formatFlowKey({ source, length, protocol, port }: FlowKey): string {
  return `${source}/${length} ${protocol} ${port}`;
}

/** Identifies a local port, such as `17 514`. */
export function formatPortKey({ protocol, port }: Pick<FlowKey, "protocol" | "port">): string {
  return `${protocol} ${port}`;
}

/** The contents of an intact table. */
interface Listing {
  readonly table: string;
  readonly upgraded: string | undefined;
  readonly sets: ReadonlyMap<string, readonly unknown[]>;
  readonly lost: number;
  readonly lostAnswers: number;
}

/** Reads what the listings of all flow tables have in common. */
export function parseListing(live: LiveTable): Listing {
  const [table = "", ...upgrades] = markersOf(live);
  const counts = { lost: 0, lostAnswers: 0 };
  for (const { chain, comment, packets } of live.rules) {
    const kind = /^(to_|answers)/.test(chain) ? "lostAnswers" : "lost";
    if (comment === LOST) counts[kind] += Number(packets);
  }
  return { table, upgraded: upgrades.at(-1), sets: live.members, ...counts };
}

/** Parses a listing of the outbound table. */
export function parseOutboundTable(live: LiveTable): FlowTableReading {
  const { table, sets, lost, lostAnswers } = parseListing(live);
  const members = new Map<string, FlowTableEntry>();
  const answered = new Map<string, number>();
  const entriesOf = (name: string, length: number) =>
    (sets.get(name) ?? []).flatMap((member) => parseEntry(member, length));
  const flowsOf = ({ ports, other, length }: DestinationSets) =>
    [ports, other].flatMap((name) => entriesOf(name, length));
  const addAnswer = (flow: FlowKey, idleS: number | undefined) => {
    const key = formatFlowKey(flow);
    if (idleS !== undefined) answered.set(key, Math.min(idleS, answered.get(key) ?? idleS));
  };
  for (const family of FAMILIES) {
    const { near, far } = destinationSets(family, true);
    const farFlows = far.flatMap(flowsOf);
    const farAnswers = readPorts(sets.get(answerSets(family).far));
    // An address is in two sets if it has become near or far since it was first recorded.
    for (const flow of [...flowsOf(near), ...farFlows]) addEntry(members, flow);
    for (const answer of entriesOf(answerSets(family).near, near.length))
      addAnswer(answer, answer.idleS);
    for (const flow of farFlows) addAnswer(flow, farAnswers.get(formatPortKey(flow)));
  }
  return { table, members: [...members.values()], answered, lost, lostAnswers };
}

/** Parses a listing of the inbound table. */
export function parseFlowTable(live: LiveTable): FlowTableReading {
  const { table, upgraded, sets, lost, lostAnswers } = parseListing(live);
  const seesSockets = live.rules.some(({ chain }) => chain === SOCKET_CHAIN);
  const direct: FlowTableEntry[] = [];
  const redirected: RedirectedMember[] = [];
  const answered = new Map<string, number>();
  for (const { id, bits, length } of FAMILIES) {
    for (const [distance, prefix] of [
      ["near", bits],
      ["far", length],
    ] as const) {
      const names = flowSetNames(distance, id);
      const found = [names.ports, names.other, names.answered].map((name) => sets.get(name));
      const [ports = [], other = [], answers = []] = found;
      for (const member of [...ports, ...other]) direct.push(...parseEntry(member, prefix));
      for (const member of sets.get(names.redirected) ?? []) {
        const dialled = Number(parseElement(member)[0][3]);
        redirected.push(...parseEntry(member, prefix).map((flow) => ({ flow, dialled })));
      }
      for (const member of answers) {
        const [[source, port], { idleS }] = parseElement(member);
        const key = { source: String(source), length: prefix, protocol: 6, port: Number(port) };
        answered.set(formatFlowKey(key), idleS);
      }
    }
  }
  return {
    table,
    answered,
    lost,
    lostAnswers,
    ...mergeRedirected(direct, redirected),
    ...(upgraded !== undefined && { upgraded }),
    ...(seesSockets && { openUdp: readPorts(sets.get(OPEN_UDP_SET)) }),
    published: new Set(readPorts(sets.get(PUBLISHED_SET)).keys()),
  };
}

interface RedirectedMember {
  readonly flow: FlowTableEntry;
  readonly dialled: number;
}

/** Adds redirected connections to the flow of their delivered port. */
function mergeRedirected(
  direct: readonly FlowTableEntry[],
  redirected: readonly RedirectedMember[],
): Pick<FlowTableReading, "members" | "redirects"> {
  if (redirected.length === 0) return { members: direct };
  const members = new Map(direct.map((member) => [formatFlowKey(member), member]));
  const directTexts = new Set(members.keys());
  const redirects = new Map<string, { port: number; packets: number }[]>();
  for (const { flow, dialled } of redirected) {
    const text = formatFlowKey(flow);
    addEntry(members, flow);
    // A caller that also dials the delivered port needs a rule for that port, which covers its redirects too.
    if (directTexts.has(text)) continue;
    const ports = redirects.get(text) ?? [];
    ports.push({ port: dialled, packets: flow.packets });
    redirects.set(text, ports);
  }
  return { members: [...members.values()], redirects };
}

/** Adds an entry to `members`, summing it with an entry that has the same key. */
export function addEntry(members: Map<string, FlowTableEntry>, entry: FlowTableEntry): void {
  const key = formatFlowKey(entry);
  const { packets, idleS } = members.get(key) ?? { packets: 0, idleS: entry.idleS };
  members.set(key, {
    ...entry,
    packets: packets + entry.packets,
    idleS: Math.min(idleS, entry.idleS),
  });
}

/** Returns the seconds since each port of a set was last used, by `formatPortKey`. */
function readPorts(members: readonly unknown[] = []): ReadonlyMap<string, number> {
  return new Map(
    members.map((member) => {
      const [[protocol, port], { idleS }] = parseElement(member);
      return [formatPortKey({ protocol: Number(protocol), port: Number(port) }), idleS];
    }),
  );
}

/** Returns the flow of a set element whose key begins with the source, the protocol and the port. */
export function parseEntry(member: unknown, length: number): readonly FlowTableEntry[] {
  const [[source, protocol, port = 0], { packets, idleS }] = parseElement(member);
  // With -n, nft prints protocols as numbers.
  if (typeof source !== "string" || typeof protocol !== "number") return [];
  return [{ source, length, protocol, port: Number(port), packets, idleS }];
}

/** Returns the parts of a set element's key, and its counter and age. */
export function parseElement(
  member: unknown,
): [readonly unknown[], { readonly packets: number; readonly idleS: number }] {
  const elem = isJsonObject(member) && isJsonObject(member.elem) ? member.elem : {};
  const { val, expires, counter } = elem as Fields;
  const parts = isJsonObject(val) && Array.isArray(val.concat) ? val.concat : [val];
  const left = typeof expires === "number" ? expires : FLOW_TIMEOUT_S;
  return [parts, { packets: packetsOf(counter), idleS: Math.max(0, FLOW_TIMEOUT_S - left - 1) }];
}

function packetsOf(counter: unknown): number {
  return isJsonObject(counter) && typeof counter.packets === "number" ? counter.packets : 0;
}
