import { distinctProtocols } from "@ringwall/rendered/decide";
import {
  formatIcmpTypes,
  formatProtocolPorts,
  icmpTypesOfPorts,
  Protocol,
  parseProtocol,
  parseProtocolPorts,
  protocolHasPorts,
  protocolName,
} from "@ringwall/wire";
import { LIMITS } from "./limits.ts";

/** An inclusive range of ports. */
export interface PortSpan {
  readonly start: number;
  readonly end: number;
}

/** Why a port string is invalid: malformed (`port-spec`), or out of range or reversed. */
export type PortProblem = "port-spec" | "port-range";

const PORT = /^(\d+)(?:-(\d+))?$/;
const UINT32_MAX = 0xffffffff;

/** Parses `22` or `6000-6010`, ignoring outer whitespace. Numbers beyond 32 bits are malformed. */
export function parsePorts(text: string): PortSpan | PortProblem {
  const match = PORT.exec(text.trim());
  if (match === null) return "port-spec";
  const start = Number(match[1]);
  const end = match[2] === undefined ? start : Number(match[2]);
  if (start > UINT32_MAX || end > UINT32_MAX) return "port-spec";
  // Without `| 0`, optimised code produces doubles, and every span then stores boxed numbers.
  return start > end || end > LIMITS.port ? "port-range" : { start: start | 0, end: end | 0 };
}

/** An inclusive port range of one protocol. Protocols without ports use 0 to 65535. */
export interface PortRange extends PortSpan {
  readonly protocol: Protocol;
  /** Only with `Protocol.ANY`: the protocols that the range leaves out. */
  readonly except?: readonly Protocol[];
}

/** The full port range, also used for protocols without ports. */
export const ALL_PORTS: PortSpan = { start: 0, end: LIMITS.port };

/**
 * Reads `8444/tcp`, `udp/6000-6010`, or a protocol without ports such as `icmp`, `gre` or `ip-89`.
 * Returns undefined for anything else, including a bare number, which is probably meant as a port.
 */
export function parseTarget(text: string): PortRange | undefined {
  if (PORT.test(text.trim())) return undefined;
  const parts = text.split("/");
  const [name = "", ports, ...more] = PORT.test(parts[0]?.trim() ?? "") ? parts.reverse() : parts;
  const protocol = more.length > 0 ? undefined : parseProtocol(name);
  if (protocol === undefined || protocolHasPorts(protocol) !== (ports !== undefined))
    return undefined;
  const span = ports === undefined ? ALL_PORTS : parsePorts(ports);
  return typeof span === "string" ? undefined : { protocol, ...span };
}

/** Reads a connection test's target: the notation of `parseTarget`, or `icmp/echo-request`. */
export function parseTestTarget(text: string): PortRange[] | undefined {
  const range = parseTarget(text);
  if (range !== undefined) return [range];
  const parsed = /^\s*icmp\//i.test(text) ? parseProtocolPorts(text) : "";
  if (typeof parsed === "string") return undefined;
  return parsed.ports.map((span) => ({ protocol: parsed.protocol, ...span }));
}

/** True if one of the ranges contains a port of a protocol. For ICMP, the port is an `icmpPort`. */
export function containsTraffic(
  ranges: readonly PortRange[],
  protocol: Protocol,
  port: number,
): boolean {
  return ranges.some((range) =>
    range.protocol === Protocol.ANY
      ? range.except?.includes(protocol) !== true
      : range.protocol === protocol && range.start <= port && port <= range.end,
  );
}

/**
 * If the ranges include `Protocol.ANY`, returns the traffic that they do not cover, which is shorter
 * to list. Otherwise returns undefined.
 */
export function uncoveredTraffic(ranges: readonly PortRange[]): PortRange[] | undefined {
  const rest = ranges.find(({ protocol }) => protocol === Protocol.ANY);
  if (rest === undefined) return undefined;
  return (rest.except ?? []).flatMap((protocol) => {
    const gaps = gapsBetween(ranges.filter((range) => range.protocol === protocol));
    return gaps.map((gap) => ({ protocol, ...gap }));
  });
}

/**
 * Formats ranges in the notation of `parseTarget`, grouped by protocol: `443, 8080-8090/tcp, icmp`.
 * Overlapping and adjacent ranges are merged. Ranges that include all unnamed protocols are written
 * as `any except 22/tcp`.
 */
export function formatTargets(ranges: readonly PortRange[]): string {
  const uncovered = ranges.some(({ except }) => except) ? uncoveredTraffic(ranges) : undefined;
  if (uncovered !== undefined) {
    return uncovered.length === 0 ? "any" : `any except ${formatTargets(uncovered)}`;
  }
  return distinctProtocols(ranges.map(({ protocol }) => ({ protocol, ports: [] })))
    .flatMap((protocol) => {
      const name = protocolName(protocol);
      const spans = mergeSpans(ranges.filter((range) => range.protocol === protocol));
      if (spans.length === 0) return [];
      const isEvery = spans[0]?.start === 0 && spans[0].end === LIMITS.port;
      if (protocol === Protocol.ICMP) return formatIcmpTargets(spans);
      if (!protocolHasPorts(protocol)) return [name];
      if (isEvery) return [`every ${name} port`];
      const texts = spans.map(({ start, end }) => (start === end ? `${start}` : `${start}-${end}`));
      return [`${texts.join(", ")}/${name}`];
    })
    .join(", ");
}

/** Formats ICMP types, given as ports. Most of the types are written as `icmp without redirect`. */
export function formatIcmpTargets(spans: readonly PortSpan[]): string[] {
  const listed = formatProtocolPorts({ protocol: Protocol.ICMP, ports: spans });
  const missing = formatIcmpTypes(icmpTypesOfPorts(gapsBetween(spans)));
  const isShorter = missing.length > 0 && missing.length < listed.length;
  return isShorter ? [`icmp without ${missing.join(" and ")}`] : listed;
}

/** Returns the ports that no span covers. */
function gapsBetween(spans: readonly PortSpan[]): PortSpan[] {
  const merged = mergeSpans(spans);
  return [0, ...merged.map(({ end }) => end + 1)]
    .map((start, at) => ({ start, end: (merged[at]?.start ?? LIMITS.port + 1) - 1 }))
    .filter(({ start, end }) => start <= end);
}

function mergeSpans(ranges: readonly PortSpan[]): PortSpan[] {
  const spans: PortSpan[] = [];
  for (const { start, end } of ranges.toSorted((a, b) => a.start - b.start)) {
    const last = spans.at(-1);
    if (last === undefined || start > last.end + 1) spans.push({ start, end });
    else spans[spans.length - 1] = { start: last.start, end: Math.max(last.end, end) };
  }
  return spans;
}
