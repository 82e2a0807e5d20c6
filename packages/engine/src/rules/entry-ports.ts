import type { EntrySpec } from "@ringwall/policy";
import { hasPorts, type PortSpan, parsePorts, parseProtocol } from "@ringwall/policy";
import type { Protocol } from "@ringwall/wire";

/** Ports of one protocol of a rule. */
export interface EntryPorts {
  readonly protocol: Protocol;
  /** Sorted and deduplicated. Empty means every port. */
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
  for (const { protocol: name, ports: texts = [] } of entries) {
    const protocol = parseProtocol(name);
    if (protocol === undefined) continue;
    const everyPort = texts.length === 0 || !hasPorts(protocol);
    const ports = everyPort ? [] : parseAll(texts);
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

/** Parses port ranges, skipping invalid ones. */
function parseAll(texts: readonly string[]): PortSpan[] {
  const spans = texts.map((text) => parsePorts(text));
  // Avoid `filter` if possible: its result has spare capacity, and these arrays are long-lived.
  return spans.every(isSpan) ? spans : spans.filter(isSpan);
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
