import { Protocol } from "@ringwall/wire";
import { LIMITS } from "./limits.ts";

/** An inclusive range of ports. */
export interface PortSpan {
  readonly start: number;
  readonly end: number;
}

/** Why a port text is no port: not a number or range at all, or one that no port can be. */
export type PortProblem = "port-spec" | "port-range";

const PORT = /^(\d+)(?:-(\d+))?$/;
const UINT32_MAX = 0xffffffff;

/** Reads `22` or `6000-6010`, trimmed. Numbers beyond 32 bits are no numbers. */
export function parsePorts(text: string): PortSpan | PortProblem {
  const match = PORT.exec(text.trim());
  if (match === null) return "port-spec";
  const start = Number(match[1]);
  const end = match[2] === undefined ? start : Number(match[2]);
  if (start > UINT32_MAX || end > UINT32_MAX) return "port-spec";
  // Without `| 0` compiled code gives doubles, and every range then keeps its ends in boxes.
  return start > end || end > LIMITS.port ? "port-range" : { start: start | 0, end: end | 0 };
}

/** Ports of a protocol, both ends included; 0 to 65535 where the protocol has none. */
export interface PortRange extends PortSpan {
  readonly protocol: Protocol;
}

/** Every port, also where a protocol has none. */
export const ALL_PORTS: PortSpan = { start: 0, end: LIMITS.port };

/** Reads `8444/tcp`, `6000-6010/udp` or `icmp`; undefined for anything else. */
export function parseTarget(text: string): PortRange | undefined {
  const slash = text.indexOf("/");
  const protocol = parseProtocol(text.slice(slash + 1));
  if (protocol === undefined || hasPorts(protocol) !== slash >= 0) return undefined;
  const span = slash < 0 ? ALL_PORTS : parsePorts(text.slice(0, slash));
  return typeof span === "string" ? undefined : { protocol, ...span };
}

const PROTOCOLS: ReadonlyMap<string, Protocol> = new Map([
  ["tcp", Protocol.TCP],
  ["udp", Protocol.UDP],
  ["icmp", Protocol.ICMP],
]);

/** Name of a protocol as documents write it. */
export function protocolText(protocol: Protocol): string {
  for (const [name, each] of PROTOCOLS) {
    if (each === protocol) return name;
  }
  return "unspecified";
}

/** Reads a protocol name, trimmed and case-insensitive; undefined if it is not known. */
export function parseProtocol(text: string): Protocol | undefined {
  return PROTOCOLS.get(text.trim().toLowerCase());
}

/** True if the protocol has ports. */
export function hasPorts(protocol: Protocol): boolean {
  return protocol === Protocol.TCP || protocol === Protocol.UDP;
}

/**
 * Writes ranges as `parseTarget` reads them, with those of one protocol together: `443, 8080-8090/tcp, icmp`.
 * What overlaps or touches becomes one.
 */
export function formatTargets(ranges: readonly PortRange[]): string {
  return [...PROTOCOLS]
    .flatMap(([name, protocol]) => {
      const spans = joined(ranges.filter((range) => range.protocol === protocol));
      if (spans.length === 0) return [];
      const isEvery = spans[0]?.start === 0 && spans[0].end === LIMITS.port;
      if (!hasPorts(protocol)) return [name];
      if (isEvery) return [`every ${name} port`];
      const texts = spans.map(({ start, end }) => (start === end ? `${start}` : `${start}-${end}`));
      return [`${texts.join(", ")}/${name}`];
    })
    .join(", ");
}

function joined(ranges: readonly PortSpan[]): PortSpan[] {
  const spans: PortSpan[] = [];
  for (const { start, end } of ranges.toSorted((a, b) => a.start - b.start)) {
    const last = spans.at(-1);
    if (last === undefined || start > last.end + 1) spans.push({ start, end });
    else spans[spans.length - 1] = { start: last.start, end: Math.max(last.end, end) };
  }
  return spans;
}
