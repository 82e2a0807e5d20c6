import { bytesOfIp, formatIp, ipOfBytes, parseIp } from "@ringwall/addresses";
import type { FlowParty } from "@ringwall/wire";
import type { RecordedCaller } from "../connections/recorded-connections.ts";

/** The remote address of a flow, and the workload or address group that it belonged to. */
export interface Source {
  /** Canonical prefix: a host route, or a shorter prefix if the address was aggregated. */
  readonly cidr: string;
  readonly party: FlowParty;
}

/** Formats a 4-byte or 16-byte address and a prefix length in CIDR notation. */
export function cidrOf(source: Uint8Array, prefixLength: number): string {
  return `${formatIp(ipOfBytes(source))}/${prefixLength}`;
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
export function recordedCaller({ cidr, party }: Source): RecordedCaller {
  const candidates = candidatesOf(party);
  return {
    source: cidr,
    holders: candidates.flatMap(({ workload, labels }) =>
      workload === "" ? [] : [{ id: workload, labels }],
    ),
    isMaybeNobody: candidates.some(({ workload }) => workload === ""),
  };
}
