import type { ConnectionChanges } from "@ringwall/analysis";
import { ALL_PORTS, groupBy, type PortRange } from "@ringwall/policy";
import {
  formatProtocolPorts,
  Protocol,
  parseProtocolPorts,
  protocolHasPorts,
  protocolName,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { count } from "./count.ts";
import { OperatorError } from "./errors.ts";
import type { Operator } from "./operator.ts";
import { listStatus } from "./status.ts";

/** The key under which an agent reports its `--always-accept` ports, as `tcp/22,vrrp`. */
export const ALWAYS_ACCEPT_FACT = "always_accept";

/** The ports that a fleet's agents keep open to everyone, whatever the policy says. */
export interface AlwaysAcceptReport {
  /** Port ranges by workload id. Workloads without any are absent. */
  readonly ports: ReadonlyMap<string, readonly PortRange[]>;
  /** Ids of workloads that have an agent whose setting no gateway knows. */
  readonly unknown: readonly string[];
  /** The always-send ports by workload id, which outbound rules do not filter. */
  readonly sends?: ReadonlyMap<string, readonly PortRange[]>;
  /** The host of each guest, which always reaches it. Absent if there are no guests. */
  readonly hosts?: ReadonlyMap<string, string>;
}

/** The caveat for any output that shows what the rules deny to guests. */
export const OWN_HOST_TEXT = "a pod or other guest is always reachable from its own host";

/** One always-accept port and the workloads that keep it open. */
export interface AlwaysAcceptPort {
  /** For example `22/tcp`. */
  readonly target: string;
  readonly workloads: readonly string[];
}

/** Returns the always-accept ports in a status, or undefined if the agent has not reported them. */
export function alwaysAcceptOf(status: WorkloadStatus | undefined): PortRange[] | undefined {
  return parseFact(status?.facts[ALWAYS_ACCEPT_FACT]);
}

/**
 * Returns the ports that a host can send to whatever its policy says: from every process, or only
 * from those of the agent's user. Undefined if the agent has not reported them.
 */
export function alwaysSendOf(
  status: WorkloadStatus | undefined,
  who: "everyone" | "agent" = "everyone",
): PortRange[] | undefined {
  return parseFact(status?.facts[who === "agent" ? "always_send_agent" : "always_send"]);
}

function parseFact(text: string | undefined): PortRange[] | undefined {
  if (text === undefined) return undefined;
  return [...new Set(text.split(","))].flatMap((entry) => {
    const parsed = parseProtocolPorts(entry);
    if (typeof parsed === "string") return [];
    const { protocol, ports } = parsed;
    return (ports.length === 0 ? [ALL_PORTS] : ports).map((span) => ({ protocol, ...span }));
  });
}

/** Collects the always-accept ports of registered workloads from their agents' statuses. */
export function alwaysAcceptReport(
  records: readonly WorkloadRecord[],
  statuses: Iterable<WorkloadStatus> = [],
): AlwaysAcceptReport {
  const byId = new Map(Array.from(statuses, (status) => [status.workload, status]));
  const ports = new Map<string, readonly PortRange[]>();
  const sends = new Map<string, readonly PortRange[]>();
  const unknown: string[] = [];
  const hosts = new Map<string, string>();
  for (const { id, leased, host } of records) {
    if (host !== "") {
      hosts.set(id, host);
      continue;
    }
    const status = byId.get(id);
    const reported = alwaysAcceptOf(status);
    if (reported === undefined) {
      if (leased || (status?.session ?? 0n) > 0n) unknown.push(id);
    } else if (reported.length > 0) ports.set(id, reported);
    const sent = alwaysSendOf(status) ?? [];
    if (sent.length > 0) sends.set(id, sent);
  }
  return { ports, unknown, ...(sends.size > 0 && { sends }), ...(hosts.size > 0 && { hosts }) };
}

/** Like `listStatus`, but returns undefined if no gateway answers: rules can be evaluated without one. */
export async function tryListStatus(
  operator: Operator,
  ids: readonly string[] = [],
): Promise<WorkloadStatus[] | undefined> {
  try {
    return await listStatus(operator, ids);
  } catch (error) {
    if (error instanceof OperatorError && error.code !== "interrupted") return undefined;
    throw error;
  }
}

/** Asks the gateways for always-accept ports. If none answers, every agent's ports are unknown. */
export async function readAlwaysAccept(
  operator: Operator,
  records: readonly WorkloadRecord[],
): Promise<AlwaysAcceptReport> {
  return alwaysAcceptReport(records, await tryListStatus(operator));
}

/** True if one of the ranges has some traffic in common with `range`. */
export function overlaps(ranges: readonly PortRange[], range: PortRange): boolean {
  const isAnyOf = (any: PortRange, { protocol }: PortRange) =>
    any.protocol === Protocol.ANY && any.except?.includes(protocol) !== true;
  return ranges.some(
    (each) =>
      isAnyOf(each, range) ||
      isAnyOf(range, each) ||
      (each.protocol === range.protocol && each.start <= range.end && range.start <= each.end),
  );
}

/** Lists the always-accept ports of some workloads, in port order. */
export function alwaysAcceptPorts(
  { ports }: AlwaysAcceptReport,
  ids: readonly string[],
): AlwaysAcceptPort[] {
  return groupByPort(ids.flatMap((id) => (ports.get(id) ?? []).map((port) => ({ id, port }))));
}

/** Lists the always-accept ports that a change appears to open or close. They are open either way. */
export function unaffectedPorts(
  { ports }: AlwaysAcceptReport,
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
  { sends }: AlwaysAcceptReport,
  { outbound }: ConnectionChanges,
): AlwaysAcceptPort[] {
  const found = [...(outbound?.opens ?? []), ...(outbound?.closes ?? [])].flatMap(
    ({ callers, ports }) =>
      callers.flatMap((id) =>
        (sends?.get(id) ?? [])
          .filter((port) => overlaps(ports, port))
          .map((port) => ({ id, port })),
      ),
  );
  return groupByPort(found);
}

/** The warning for workloads whose always-accept ports are unknown. */
export function unknownPortsText(unknown: readonly string[]): string {
  const [first] = unknown;
  const who =
    unknown.length === 1 ? first : `${count(unknown.length, "workload")}, such as ${first}`;
  return `always-accept ports are unknown for ${who}: no agent report is available`;
}

function groupByPort(found: readonly { id: string; port: PortRange }[]): AlwaysAcceptPort[] {
  // An ICMP type is one range for each IP version, which are named together.
  const byHost = groupBy(found, ({ id, port }) =>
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
    groupBy(named, ({ target }) => target),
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
