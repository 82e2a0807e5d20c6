/** Groups agents' always-accept and always-send ports for display. */
import { type ConnectionChanges, type ExemptPorts, overlaps } from "@ringwall/analysis";
import { ALL_PORTS, type PortRange } from "@ringwall/policy";
import { formatProtocolPorts, Protocol, protocolHasPorts, protocolName } from "@ringwall/wire";

/** The caveat for any output that shows what the rules deny to guests. */
export const OWN_HOST_TEXT = "a pod or other guest is always reachable from its own host";

/** One always-accept port and the workloads that keep it open. */
export interface AlwaysAcceptPort {
  /** For example `22/tcp`. */
  readonly target: string;
  readonly workloads: readonly string[];
}

/** Lists the exempt ports of some workloads, in port order. */
export function alwaysAcceptPorts(ports: ExemptPorts, ids: readonly string[]): AlwaysAcceptPort[] {
  return groupByPort(ids.flatMap((id) => (ports.get(id) ?? []).map((port) => ({ id, port }))));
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

function groupByPort(found: readonly { id: string; port: PortRange }[]): AlwaysAcceptPort[] {
  // An ICMP type is one range for each IP version, which are named together.
  const byHost = Map.groupBy(found, ({ id, port }) =>
    port.protocol === Protocol.ICMP ? id : `${id} ${port.protocol} ${port.start} ${port.end}`,
  );
  const named = [...byHost.values()].flatMap((entries) => {
    const [first] = entries;
    if (first === undefined) return [];
    const ports = entries.map(({ port }) => port);
    return targetsOf(first.port, ports).map((target) => ({ ...first, target }));
  });
  named.sort((a, b) => a.port.start - b.port.start || a.port.protocol - b.port.protocol);
  return Array.from(
    Map.groupBy(named, ({ target }) => target),
    ([target, entries]) => ({
      target,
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
