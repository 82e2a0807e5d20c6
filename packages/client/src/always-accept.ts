import type { ConnectionChanges } from "@ringwall/analysis";
import { groupBy, type PortRange, parseTarget, protocolText } from "@ringwall/policy";
import type { Protocol, WorkloadRecord, WorkloadStatus } from "@ringwall/wire";
import { count } from "./count.ts";
import { OperatorError } from "./errors.ts";
import type { Operator } from "./operator.ts";
import { listStatus } from "./status.ts";

/** The key under which an agent reports its `--always-accept` ports, as `tcp/22,udp/68`. */
export const ALWAYS_ACCEPT_FACT = "always_accept";

/** The ports that a fleet's agents keep open to everyone, whatever the policy says. */
export interface AlwaysAcceptReport {
  /** Single ports by workload id. Workloads without any are absent. */
  readonly ports: ReadonlyMap<string, readonly PortRange[]>;
  /** Ids of workloads that have an agent whose setting no gateway knows. */
  readonly unknown: readonly string[];
}

/** One always-accept port and the workloads that keep it open. */
export interface AlwaysAcceptPort {
  /** For example `22/tcp`. */
  readonly target: string;
  readonly workloads: readonly string[];
}

/** Returns the always-accept ports in a status, or undefined if the agent has not reported them. */
export function alwaysAcceptOf(status: WorkloadStatus | undefined): PortRange[] | undefined {
  const text = status?.facts[ALWAYS_ACCEPT_FACT];
  if (text === undefined) return undefined;
  return [...new Set(text.split(","))].flatMap((entry) => {
    const [, protocol, port] = /^(tcp|udp)\/(\d+)$/.exec(entry) ?? [];
    return port === undefined ? [] : (parseTarget(`${port}/${protocol}`) ?? []);
  });
}

/** Collects the always-accept ports of registered workloads from their agents' statuses. */
export function alwaysAcceptReport(
  records: readonly WorkloadRecord[],
  statuses: Iterable<WorkloadStatus> = [],
): AlwaysAcceptReport {
  const byId = new Map(Array.from(statuses, (status) => [status.workload, status]));
  const ports = new Map<string, readonly PortRange[]>();
  const unknown: string[] = [];
  for (const { id, leased } of records) {
    const status = byId.get(id);
    const reported = alwaysAcceptOf(status);
    if (reported === undefined) {
      if (leased || (status?.session ?? 0n) > 0n) unknown.push(id);
    } else if (reported.length > 0) ports.set(id, reported);
  }
  return { ports, unknown };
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

/** True if one of the ranges contains the port. */
export function containsPort(
  ranges: readonly PortRange[],
  protocol: Protocol,
  port: number,
): boolean {
  return ranges.some(
    (each) => each.protocol === protocol && each.start <= port && port <= each.end,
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
    const isCovered = ({ protocol, start }: PortRange) =>
      kind === "all-but" || containsPort(ranges, protocol, start);
    return called.flatMap((id) =>
      (ports.get(id) ?? []).filter(isCovered).map((port) => ({ id, port })),
    );
  });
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
  const sorted = found.toSorted(
    (a, b) => a.port.start - b.port.start || a.port.protocol - b.port.protocol,
  );
  const groups = groupBy(sorted, ({ port }) => `${port.start}/${protocolText(port.protocol)}`);
  return Array.from(groups, ([target, entries]) => ({
    target,
    workloads: [...new Set(entries.map(({ id }) => id))].sort(),
  }));
}
