import {
  AGGREGATE_PREFIX_LENGTH,
  formatIp,
  isIpv6,
  maskIp,
  NON_INTERNET_NETWORKS,
  packetCidr,
  parseIp,
} from "@ringwall/addresses";
import { peerCover } from "../rules/peer-cover.ts";
import { findOverlap, parseRange } from "./ranges.ts";

/**
 * Returns the near networks by family, as disjoint prefixes and addresses: the ranges that the
 * internet does not route, plus the CIDRs in `exact`. Their addresses are recorded individually.
 */
export function nearNets(exact: readonly string[]) {
  return disjointNets([...NON_INTERNET_NETWORKS, ...exact]);
}

/** Returns the union of CIDRs by family, as the elements of an interval set. */
export function disjointNets(cidrs: readonly string[]) {
  const cover = peerCover(cidrs.map(packetCidr), "flow-exact");
  return { 4: [...cover.nets4, ...cover.hosts4], 6: [...cover.nets6, ...cover.hosts6] };
}

/**
 * Returns a function that aggregates a source as the flow table does: a near address is kept, and
 * any other becomes its /24 or /48.
 */
export function createSourceAggregator(exact: readonly string[]) {
  const nets = nearNets(exact);
  const sorted = (texts: readonly string[]) =>
    texts.map(parseRange).sort((a, b) => (a.first < b.first ? -1 : 1));
  const ranges = { 4: sorted(nets[4]), 6: sorted(nets[6]) };
  return (source: string): { readonly source: string; readonly length: number } => {
    const family = isIpv6(source) ? 6 : 4;
    if (findOverlap(ranges[family], parseRange(source)) !== undefined) {
      return { source, length: family === 6 ? 128 : 32 };
    }
    return { source: maskAddress(source), length: AGGREGATE_PREFIX_LENGTH[family] };
  };
}

/** Returns the first address of an address's /24 or /48. */
export function maskAddress(address: string): string {
  const length = AGGREGATE_PREFIX_LENGTH[isIpv6(address) ? 6 : 4];
  return formatIp(maskIp(parseIp(address) ?? [], length));
}
