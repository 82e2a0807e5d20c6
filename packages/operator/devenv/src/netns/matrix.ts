import { isIpv6 } from "@ringwall/addresses";
import { explainConnection } from "@ringwall/analysis";
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import type { SocketProtocolName } from "@ringwall/wire";
import { Protocol } from "@ringwall/wire";
import type { Peer } from "./peer.ts";
import type { AttemptResult } from "./peer-messages.ts";

/** A protocol and port to probe on a workload. */
export interface Target {
  readonly protocol: SocketProtocolName | "icmp";
  /** 0 for icmp. */
  readonly port: number;
}

/** One connection to probe between two workloads, over one address family. */
export interface Cell extends Target {
  readonly from: string;
  readonly to: string;
  readonly source: string;
  readonly address: string;
}

const PROTOCOLS = { tcp: Protocol.TCP, udp: Protocol.UDP, icmp: Protocol.ICMP } as const;
/** Number of source hosts that probe concurrently. */
const SOURCE_CONCURRENCY = 6;
const MAX_ROUNDS = 6;

/**
 * Returns one cell per pair of distinct workloads, shared address family and destination target.
 */
export function cellsOf(
  workloads: readonly WorkloadSpec[],
  targetsOf: (workload: WorkloadSpec) => readonly Target[],
): readonly Cell[] {
  return workloads.flatMap((from) =>
    workloads
      .filter((to) => to.id !== from.id)
      .flatMap((to) =>
        from.addresses.flatMap((source) => {
          const address = to.addresses.find((each) => isIpv6(each) === isIpv6(source));
          if (address === undefined) return [];
          return targetsOf(to).map((target) => ({
            from: from.id,
            to: to.id,
            source,
            address,
            ...target,
          }));
        }),
      ),
  );
}

/** True if the configuration allows the connection, by direct evaluation of its rules. */
export function isDeclared(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  { source, to, port, protocol }: Cell,
): boolean {
  const target = PROTOCOLS[protocol];
  return explainConnection(configuration, workloads, source, to, port, target).allowed;
}

/**
 * Probes every connection. Timeouts are retried with a longer limit until a round resolves none of
 * them (at most six rounds), so that a busy machine is not mistaken for a drop rule.
 */
export async function observe(
  peers: ReadonlyMap<string, Peer>,
  cells: readonly Cell[],
  timeoutMs = 800,
): Promise<ReadonlyMap<Cell, AttemptResult["outcome"]>> {
  const outcomes = new Map<Cell, AttemptResult["outcome"]>();
  const callers = [...new Set(cells.map(({ from }) => from))];
  const lane = async () => {
    for (let caller = callers.shift(); caller !== undefined; caller = callers.shift()) {
      const peer = peers.get(caller);
      let left = cells.filter(({ from }) => from === caller);
      let opened = left.length;
      for (let round = 0; round < 2 || (opened > 0 && round < MAX_ROUNDS); round += 1) {
        const results = (await peer?.tryAll(left, timeoutMs * (round + 1))) ?? [];
        for (const [index, cell] of left.entries()) {
          outcomes.set(cell, results[index]?.outcome ?? "silent");
        }
        const silent = left.filter((cell) => outcomes.get(cell) === "silent");
        opened = left.length - silent.length;
        left = silent;
      }
    }
  };
  await Promise.all(Array.from({ length: SOURCE_CONCURRENCY }, lane));
  return outcomes;
}

/** Formats the matrix as one line per pair and address family, listing the open targets. */
export function matrixText(cells: readonly Cell[], passes: (cell: Cell) => boolean): string {
  const lines = new Map<string, { readonly open: string[]; count: number }>();
  for (const cell of cells) {
    const pair = `${cell.from} → ${cell.to} ${isIpv6(cell.source) ? "IPv6" : "IPv4"}`;
    const line = lines.get(pair) ?? { open: [], count: 0 };
    lines.set(pair, line);
    line.count += 1;
    if (passes(cell)) line.open.push(targetText(cell));
  }
  return [...lines]
    .map(([pair, { open, count }]) => {
      const what = open.length === count ? "everything" : open.join(" ") || "nothing";
      return `${pair}: ${what}\n`;
    })
    .join("");
}

/** Formats a target, such as `tcp/22` or `icmp`. */
export function targetText({ protocol, port }: Target): string {
  return protocol === "icmp" ? protocol : `${protocol}/${port}`;
}
