import type { MatrixCell } from "@ringwall/analysis";
import { deadlinePhrase, throughText } from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import { ALL_PORTS, formatTargets, type PortRange } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";

/** A range whose ports are open for the same number of pairs. A partly open pair counts half. */
interface Segment extends PortRange {
  readonly open: number;
}

/**
 * Formats a cell's ports, such as `icmp; for some: 443/tcp`. First come the ports that are fully
 * open for every allowed pair, then those that are open for only some pairs or addresses. Ports
 * that are limited to interfaces follow, as in `9100/tcp through wg0`. Last comes the next change
 * at a deadline, as in `22, 443/tcp (until T, then 443/tcp)`.
 */
export function cellPorts(cell: MatrixCell): string {
  const { later, pairs } = cell;
  const ports = currentPorts(cell);
  if (later === undefined) return ports;
  const until = `${deadlinePhrase({ expires: later.from })}${later.isExact ? "" : " at the latest"}`;
  if (later.pairs === 0) return `${ports} (${until})`;
  const whom = later.pairs === pairs ? "" : ` for ${later.pairs} of ${count(later.of, "pair")}`;
  return `${pairs === 0 ? "none" : ports} (${until}, then ${currentPorts(later)}${whom})`;
}

function currentPorts(cell: MatrixCell): string {
  if (cell.ports.length === 0) return sharedPorts(cell);
  return [...Map.groupBy(cell.ports, ({ interfaces }) => throughText(interfaces))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([through, ports]) => sharedPorts({ ...cell, ports }, through))
    .join("; ");
}

function sharedPorts({ ports, pairs, partly }: MatrixCell, suffix = ""): string {
  const byProtocol = Array.from(
    Map.groupBy(ports, ({ protocol }) => protocol).values(),
    segmentsOf,
  );
  const all = byProtocol.flat();
  const isRare = ({ open }: Segment): boolean => open < pairs - partly / 2;
  const common = formatTargets(all.filter((segment) => !isRare(segment)));
  if (!all.some(isRare)) return common + suffix;
  // "any" and "every tcp port" are easier to read than the ranges around the common ports.
  const any = all.find(({ protocol }) => protocol === Protocol.ANY);
  const others = byProtocol.flatMap((segments) => {
    const isKeptWhole = any ? isRare(any) : segments.some(isRare) && coversAllPorts(segments);
    return isKeptWhole ? segments : segments.filter(isRare);
  });
  return [common, `for some: ${formatTargets(others)}`]
    .filter(Boolean)
    .map((text) => text + suffix)
    .join("; ");
}

/** Splits one protocol's overlapping ranges into disjoint ones, and adds up their pairs. */
function segmentsOf(ranges: MatrixCell["ports"]): Segment[] {
  const bounds = ranges
    .flatMap((range) => [
      { range, port: range.start, sign: 1 },
      { range, port: range.end + 1, sign: -1 },
    ])
    .sort((a, b) => a.port - b.port);
  const segments: Segment[] = [];
  let [start, depth, open] = [0, 0, 0];
  for (const { range, port, sign } of bounds) {
    if (depth > 0 && port > start) segments.push({ ...range, start, end: port - 1, open });
    start = port;
    depth += sign;
    open += sign * (range.pairs - range.partly / 2);
  }
  return segments;
}

function coversAllPorts(segments: readonly Segment[]): boolean {
  return segments.reduce((sum, { start, end }) => sum + end - start + 1, 0) > ALL_PORTS.end;
}
