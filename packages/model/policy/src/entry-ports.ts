import {
  icmpPorts,
  Protocol,
  parseIcmpType,
  parseProtocol,
  protocolHasPorts,
} from "@ringwall/wire";
import type { ActionName, EntrySpec } from "./model.ts";
import { type PortSpan, parsePorts } from "./ports.ts";

/** Ports of one protocol of a rule. */
export interface EntryPorts {
  readonly protocol: Protocol;
  /** Sorted and deduplicated. Empty means every port. For ICMP these are types: see `icmpPort`. */
  readonly ports: readonly PortSpan[];
}

interface ProtocolPorts {
  readonly protocol: Protocol;
  readonly ports: PortSpan[];
  everyPort: boolean;
}

const NONE: readonly PortSpan[] = [];

/**
 * Merges entries into one port list per protocol. An entry without ports means every port, and so
 * subsumes the others of its protocol. An entry whose ports all fail to parse is dropped, because
 * an empty list would open every port.
 */
export function portsOfEntries(entries: readonly EntrySpec[]): readonly EntryPorts[] {
  const found: ProtocolPorts[] = [];
  for (const { protocol: name, ports: portTexts = [], types = [] } of entries) {
    const protocol = parseProtocol(name);
    if (protocol === undefined) continue;
    const isIcmp = protocol === Protocol.ICMP;
    const everyPort = isIcmp
      ? types.length === 0
      : portTexts.length === 0 || !protocolHasPorts(protocol);
    const ports = everyPort ? [] : isIcmp ? parseTypes(types) : parseAll(portTexts);
    const known = found.find((each) => each.protocol === protocol);
    if (known !== undefined) {
      known.everyPort ||= everyPort;
      for (const span of ports) known.ports.push(span);
    } else if (everyPort || ports.length > 0) {
      found.push({ protocol, ports, everyPort });
    }
  }
  return found.map(({ protocol, ports, everyPort }) => ({
    protocol,
    ports: everyPort ? NONE : sortSpans(ports),
  }));
}

/** Returns the key of an entry's `ports: []` or `types: []`, which only older documents can have. */
export function emptyListKey({
  protocol: name,
  ports,
  types,
}: EntrySpec): "ports" | "types" | undefined {
  if (ports?.length !== 0 && types?.length !== 0) return undefined;
  const protocol = parseProtocol(name);
  if (protocol === undefined) return undefined;
  if (ports?.length === 0 && protocolHasPorts(protocol)) return "ports";
  return types?.length === 0 && protocol === Protocol.ICMP ? "types" : undefined;
}

/**
 * True for an entry that matches nothing in a rule with this action. An empty list allows nothing. In a
 * deny or pass rule it still matches everything, because a later rule could otherwise open more.
 */
export function matchesNothing(entry: EntrySpec, action: ActionName = "allow"): boolean {
  return action === "allow" && emptyListKey(entry) !== undefined;
}

/** Parses port ranges, skipping invalid ones. */
function parseAll(texts: readonly string[]): PortSpan[] {
  const spans = texts.map((text) => parsePorts(text));
  // Avoid `filter` if possible: its result has spare capacity, and these arrays are long-lived.
  return spans.every(isSpan) ? spans : spans.filter(isSpan);
}

/** Parses ICMP types, skipping invalid ones. */
function parseTypes(texts: readonly string[]): PortSpan[] {
  return texts.flatMap((text) => parseIcmpType(text) ?? []).flatMap(icmpPorts);
}

function isSpan(parsed: PortSpan | string): parsed is PortSpan {
  return typeof parsed !== "string";
}

/** Sorts ranges by start and end and removes duplicates. Overlapping ranges are not merged. */
function sortSpans(ports: readonly PortSpan[]): readonly PortSpan[] {
  if (ports.length < 2) return ports;
  const sorted = ports.toSorted((a, b) => a.start - b.start || a.end - b.end);
  return sorted.filter(({ start, end }, index) => {
    const before = sorted[index - 1];
    return before?.start !== start || before.end !== end;
  });
}

/** Returns a cache key for a list of entries. Several times faster than `JSON.stringify`. */
export function entriesKey(entries: readonly EntrySpec[]): string {
  // Fast path: a single TCP port is the common case and needs no new string.
  const only = entries.length === 1 ? entries[0] : undefined;
  if (only?.protocol === "tcp" && only.ports?.length === 1 && only.ports[0]) return only.ports[0];
  let key = "";
  for (const { protocol, ports = [], types = [] } of entries) {
    key += `${protocol}\0`;
    for (const port of ports) key += `${port}\0`;
    for (const type of types) key += `\t${type}\0`;
    key += "\n";
  }
  return key;
}
