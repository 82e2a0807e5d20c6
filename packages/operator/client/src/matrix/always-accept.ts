/** Groups agents' always-accept, always-send and fallback ports for display. */
import {
  type ConnectionChanges,
  type ExemptPorts,
  type ExemptRange,
  type FleetModel,
  type OpenFallback,
  openFallbacks,
  overlaps,
} from "@ringwall/analysis";
import { ALL_PORTS, type Configuration, type PortRange } from "@ringwall/policy";
import {
  formatProtocolPorts,
  memoize,
  Protocol,
  protocolHasPorts,
  protocolName,
} from "@ringwall/wire";
import { formatIdList } from "../text/id-list.ts";

/** The caveat for any output that shows what the rules deny to guests. */
export const OWN_HOST_TEXT = "a pod or other guest is always reachable from its own host";

/** One always-accept port and the workloads that keep it open. */
export interface AlwaysAcceptPort {
  /** For example `22/tcp`. */
  readonly target: string;
  /** Present if the port is open only for this prefix at the other end. */
  readonly peer?: string;
  readonly workloads: readonly string[];
}

/** Lists the exempt ports of some workloads, in port order. */
export function alwaysAcceptPorts(ports: ExemptPorts, ids: readonly string[]): AlwaysAcceptPort[] {
  return groupByPort(ids.flatMap((id) => (ports.get(id) ?? []).map((port) => ({ id, port }))));
}

/** Formats an entry with its prefix, if it has one: `22/tcp from 10.0.0.0/24`. */
export function exemptText({ target, peer }: AlwaysAcceptPort, preposition: "from" | "to"): string {
  return peer === undefined ? target : `${target} ${preposition} ${peer}`;
}

/** Returns ` to everyone`, unless one of the entries is only for a prefix. */
export function toEveryone(ports: readonly AlwaysAcceptPort[]): string {
  return ports.some(({ peer }) => peer !== undefined) ? "" : " to everyone";
}

/** A fallback port that no rule lists, and the workloads that therefore leave it open. */
export interface FallbackPort extends Pick<OpenFallback, "workloads" | "denied"> {
  readonly target: string;
}

/** Returns a fleet's open fallback ports. The console asks again for each cell. Throws FleetTooLargeError. */
export const openFallbacksOf: (
  configuration: Configuration,
) => (model: FleetModel) => OpenFallback[] = memoize((configuration: Configuration) =>
  memoize((model: FleetModel) => openFallbacks(configuration, model.workloads, model.exemptions)),
);

/** Lists the open fallback ports of some workloads, in port order. */
export function fallbackPorts(
  open: readonly OpenFallback[],
  ids: readonly string[],
): FallbackPort[] {
  const wanted = new Set(ids);
  const found = open
    .toSorted((a, b) => a.port.start - b.port.start || a.port.protocol - b.port.protocol)
    .map(({ port, workloads, denied }) => ({
      target: targetsOf(port, [port]).join(", "),
      workloads: workloads.filter((id) => wanted.has(id)),
      ...(denied && { denied }),
    }))
    .filter(({ workloads }) => workloads.length > 0);
  const alike = Map.groupBy(found, ({ target, denied }) => JSON.stringify([target, denied]));
  return [...alike.values()].flatMap((same) =>
    same
      .slice(0, 1)
      .map((first) => ({ ...first, workloads: same.flatMap(({ workloads }) => workloads).sort() })),
  );
}

/** Returns a suffix that names the deny rules which close a fallback port to some sources. */
export function unlessDenied({ denied }: FallbackPort): string {
  return denied === undefined ? "" : `, unless denied by ${formatIdList(denied.rules)}`;
}

/** Lists the always-accept ports that a change appears to open or close. They are open either way. */
export function unaffectedPorts(
  ports: ExemptPorts,
  { opens, closes }: ConnectionChanges,
): AlwaysAcceptPort[] {
  const found = [...opens, ...closes].flatMap(({ called, kind, connections }) => {
    const ranges = connections.flatMap((set) => set.ports);
    const isCovered = (port: PortRange) => kind === "all-but" || overlaps(ranges, port);
    return called.flatMap((id) =>
      (ports.get(id) ?? []).filter(isCovered).map((port) => ({ id, port })),
    );
  });
  return groupByPort(found);
}

/** Lists the always-send ports of the workloads whose connections out of the fleet change. */
export function unaffectedSendPorts(
  sends: ExemptPorts,
  { outbound }: ConnectionChanges,
): AlwaysAcceptPort[] {
  const found = [...(outbound?.opens ?? []), ...(outbound?.closes ?? [])].flatMap(
    ({ callers, ports }) =>
      callers.flatMap((id) =>
        (sends.get(id) ?? []).filter((port) => overlaps(ports, port)).map((port) => ({ id, port })),
      ),
  );
  return groupByPort(found);
}

function groupByPort(found: readonly { id: string; port: ExemptRange }[]): AlwaysAcceptPort[] {
  // An ICMP type is one range for each IP version, which are named together.
  const byHost = Map.groupBy(
    found,
    ({ id, port }) =>
      `${id} ${port.peer} ${port.protocol} ${port.protocol === Protocol.ICMP || `${port.start} ${port.end}`}`,
  );
  const named = [...byHost.values()].flatMap((entries) => {
    const [first] = entries;
    if (first === undefined) return [];
    const ports = entries.map(({ port }) => port);
    return targetsOf(first.port, ports).map((target) => ({ ...first, target }));
  });
  named.sort((a, b) => a.port.start - b.port.start || a.port.protocol - b.port.protocol);
  return Array.from(
    Map.groupBy(named, ({ target, port }) => `${target} ${port.peer}`).values(),
    (entries) => ({
      target: entries[0]?.target ?? "",
      ...(entries[0]?.port.peer && { peer: entries[0].port.peer }),
      workloads: [...new Set(entries.map(({ id }) => id))].sort(),
    }),
  );
}

function targetsOf(range: PortRange, all: readonly PortRange[]): string[] {
  const { protocol, start, end } = range;
  if (protocol === Protocol.ICMP) return formatProtocolPorts({ protocol, ports: all });
  const isWhole = !protocolHasPorts(protocol) || (start === 0 && end === ALL_PORTS.end);
  return isWhole ? [protocolName(protocol)] : formatProtocolPorts({ protocol, ports: [range] });
}
