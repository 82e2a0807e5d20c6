import {
  AGGREGATE_PREFIX_LENGTH,
  bytesOfIp,
  formatIp,
  ipOfBytes,
  isDomainName,
  isIpv6,
  MAX_NAMES_PER_FLOW,
  parseIp,
} from "@ringwall/addresses";
import type { Flow, FlowParty } from "@ringwall/wire";
import type { RecordedCaller } from "../connections/recorded-callers.ts";

/** The remote address of a flow, and the workload or address group that it belonged to. */
export interface Source {
  /** Canonical prefix: a host route, or a shorter prefix if the address was aggregated. */
  readonly cidr: string;
  readonly party: FlowParty;
  /** The names of an outbound flow's destination, sorted. Never empty. */
  readonly names?: readonly string[];
}

/** Returns an outbound flow's valid names, sorted. A host can report any text, so read them only here. */
export function destinationNames({ names, source, prefixLength }: Flow): string[] {
  if (names.length === 0 || prefixLength !== source.length * 8) return [];
  return [...new Set(names.slice(0, MAX_NAMES_PER_FLOW).filter(isDomainName))].sort();
}

/** Formats a destination's names. Empty if it has none. */
export function namesText(names: readonly string[] = []): string {
  return names.join(", ");
}

/** Formats a 4-byte or 16-byte address and a prefix length in CIDR notation. */
export function cidrOf(source: Uint8Array, prefixLength: number): string {
  return `${formatIp(ipOfBytes(source))}/${prefixLength}`;
}

/** True for the /24 or /48 under which a host records an address that it takes for the internet. */
export function isAggregated(cidr: string): boolean {
  return cidr.endsWith(`/${AGGREGATE_PREFIX_LENGTH[isIpv6(cidr) ? 6 : 4]}`);
}

/** Parses an address into 4 or 16 bytes. Empty if `text` is not an address. */
export function addressBytes(text: string): Uint8Array {
  return bytesOfIp(parseIp(text) ?? []);
}

/** Adds later holders of an address to a party. Returns the same object if none is new. */
export function withLaterHolders(party: FlowParty, later: readonly FlowParty[]): FlowParty {
  const added = later.filter(({ workload }) =>
    candidatesOf(party).every((known) => known.workload !== workload),
  );
  return added.length === 0 ? party : { ...party, others: [...party.others, ...added] };
}

/** Returns every party that may have sent from a source address. */
export function candidatesOf(party: FlowParty): readonly FlowParty[] {
  return [party, ...party.others];
}

/** Converts the remote end of a flow to the input of `RecordedConnections`. */
export function recordedCaller({ cidr, party, names }: Source): RecordedCaller {
  const candidates = candidatesOf(party);
  return {
    source: cidr,
    names,
    holders: candidates.flatMap(({ workload, labels }) =>
      workload === "" ? [] : [{ id: workload, labels }],
    ),
    mayBeNonWorkload: candidates.some(({ workload }) => workload === ""),
  };
}
