/** Combines the verdicts of both ends over every pair of addresses and every ICMP type. */

import { isIpv6 } from "@ringwall/addresses";
import type { PortSpan } from "@ringwall/policy";
import { distinctPortRanges } from "@ringwall/rendered/decide";
import { type IcmpTypes, icmpPort, icmpPorts, Protocol } from "@ringwall/wire";
import { type BitSet, bitSet, EMPTY } from "../connections/bit-set.ts";
import type { ConnectionEnd } from "./connection-end.ts";
import type { Detail } from "./explanation.ts";

/** Connections of one IP version on ports that the rules of both ends treat alike. */
export interface Path {
  readonly ipVersion: 4 | 6;
  readonly span: PortSpan;
  /** The source and destination addresses, as bits. */
  readonly sources: BitSet;
  readonly destinations: BitSet;
  /** The sources that the destination's rules accept. */
  readonly accepted: BitSet;
  /** The destinations that the source's rules let it send to. */
  readonly sent: BitSet;
  /** True if the rules of both ends allow some pair of addresses. */
  readonly isAllowed: boolean;
}

/** The traffic in question. For ICMP, `icmpTypes` replaces the port; undefined means every type. */
export interface TrafficQuery {
  readonly protocol: Protocol;
  readonly port: number;
  readonly icmpTypes?: IcmpTypes | undefined;
}

/** What only the hosts know about a connection. */
export interface KnownConditions {
  /** The interface on which it arrives. Without it, the connection is allowed if it is on any. */
  readonly interface?: string | undefined;
  /** The normalized names for which the source's host has learned the destination's addresses. */
  readonly names?: readonly string[] | undefined;
  /** True if the caller dialled a ClusterIP that kube-proxy translates. */
  readonly isThroughKubeProxy?: boolean | undefined;
  /** The published port that the caller dialled, which is the one that its outbound rules see. */
  readonly dialledPort?: number | undefined;
}

/** A connection from a workload or an address to a workload, an address, a prefix or a name. */
export interface ConnectionQuery extends TrafficQuery, KnownConditions, Detail {
  readonly from: string;
  readonly to: string;
  /** For an address that workloads share, the one to ask. Default: the most permissive one. */
  readonly fromHolder?: string | undefined;
  readonly toHolder?: string | undefined;
}

/** The addresses of both ends, and the ends that have rules. */
export interface PathEnds {
  readonly sources: readonly string[];
  readonly destinations: readonly string[];
  readonly inbound: ConnectionEnd | undefined;
  readonly outbound: ConnectionEnd | undefined;
}

/** Returns the ports in question in one IP version; for ICMP, the types as ports. */
export function spansOf({ protocol, port, icmpTypes }: TrafficQuery, ipVersion: 4 | 6): PortSpan[] {
  if (protocol !== Protocol.ICMP) return [{ start: port, end: port }];
  const [start, end] = [icmpPort(0, ipVersion), icmpPort(255, ipVersion)];
  if (icmpTypes === undefined) return [{ start, end }];
  return icmpPorts(icmpTypes).filter((span) => start <= span.start && span.start <= end);
}

/**
 * Evaluates both ends. A source connects to the destination's addresses of its own IP version, or
 * to the others if there are none. A source without an address still has paths, with no sources.
 */
export function pathsOf(
  traffic: TrafficQuery,
  versions: readonly (4 | 6)[],
  ends: PathEnds,
): Path[] {
  const { inbound, outbound } = ends;
  const rules = [...(inbound?.rules ?? []), ...(outbound?.rules ?? [])];
  const ranges = distinctPortRanges(rules, traffic.protocol);
  return versions.flatMap((ipVersion) => {
    const sources = ofVersion(ends.sources, ipVersion);
    const destinations =
      ofVersion(ends.destinations, ipVersion) ||
      ofVersion(ends.destinations, ipVersion === 4 ? 6 : 4);
    return spansOf(traffic, ipVersion)
      .flatMap((span) =>
        ranges.map(({ start, end }) => ({
          start: Math.max(start, span.start),
          end: Math.min(end, span.end),
        })),
      )
      .filter(({ start, end }) => start <= end)
      .map((span) => {
        const port = span.start;
        const accepted = inbound?.decide({ port, peers: sources }).allowed ?? sources;
        const sent = outbound?.decide({ port, peers: destinations }).allowed ?? destinations;
        const isAllowed = sent !== EMPTY && (inbound === undefined || accepted !== EMPTY);
        return { ipVersion, span, sources, destinations, accepted, sent, isAllowed };
      });
  });
}

function ofVersion(cidrs: readonly string[], ipVersion: 4 | 6): BitSet {
  const members = [...cidrs.keys()].filter((at) => isIpv6(cidrs[at] ?? "") === (ipVersion === 6));
  return bitSet(members, cidrs.length);
}
