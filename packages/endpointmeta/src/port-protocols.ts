import { PortClass } from "@ringwall/wire";
import { type Annotations, entryError, PORTS_ANNOTATION, port, protocol } from "./annotations.ts";
import { EndpointError } from "./errors.ts";
import { portEntries } from "./port-entries.ts";

const SUFFIXES: ReadonlyMap<string, PortClass> = new Map([
  ["h1", PortClass.HTTP],
  ["http1", PortClass.HTTP],
  ["http/1.1", PortClass.HTTP],
  ["h2", PortClass.HTTP],
  ["http2", PortClass.HTTP],
  ["tcp", PortClass.TCP],
  ["udp", PortClass.UDP],
]);

/** The valid `=<protocol>` suffixes of a ports entry, in lower case. */
export const PORT_SUFFIXES: readonly string[] = [...SUFFIXES.keys()];

/** Returns the class for a trimmed suffix (case-insensitive), or undefined if it is unknown. */
export function suffixClass(suffix: string): PortClass | undefined {
  return SUFFIXES.get(suffix.toLowerCase());
}

/**
 * Returns the class of every port. The primary port and entries without a suffix get the class from
 * the protocol annotation. Suffixes are case-insensitive: `h1`, `http1`, `http/1.1`, `h2` and
 * `http2` mean HTTP; the others are `tcp` and `udp`. The last entry for a port wins, also for the
 * primary.
 *
 * Throws EndpointError for the first problem, checking `protocol`, `port`, then for each entry
 * `ports-entry` and `port-protocol-suffix`.
 */
export function portProtocols(annotations: Annotations): Record<number, PortClass> {
  const own = protocol(annotations);
  const classes: Record<number, PortClass> = { [port(annotations)]: own };
  for (const entry of portEntries(annotations?.[PORTS_ANNOTATION])) {
    if (entry.port === undefined) throw entryError(entry.text);
    const named = entry.suffix === "" ? own : suffixClass(entry.suffix);
    if (named === undefined) {
      const hint = `the protocol after = must be one of ${PORT_SUFFIXES.join(", ")}, or omitted`;
      throw new EndpointError("port-protocol-suffix", PORTS_ANNOTATION, entry.text, hint);
    }
    classes[entry.port] = named;
  }
  return classes;
}

/** The distinct classes of a port map, ascending. */
export function protocolsServed<Class extends number>(
  classes: Readonly<Record<number, Class>>,
): Class[] {
  return [...new Set(Object.values<Class>(classes))].sort((a, b) => a - b);
}
