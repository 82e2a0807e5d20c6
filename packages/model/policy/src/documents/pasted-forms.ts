/**
 * The notations of iptables and security groups: `6000:6010`, netmasks and address ranges. Each is
 * read as its canonical form, so it gives the same rule id.
 */
import { containsCidr, expandPrefixes } from "@ringwall/addresses";
import { isCidr, readCidr } from "../cidr.ts";
import { LIMITS } from "../limits.ts";
import type { PeerSpec } from "../model.ts";
import type { Cursor } from "./cursor.ts";

/** Rewrites `6000:6010` as `6000-6010`. */
export function withDashRanges(ports: string): string {
  return ports.replace(/(?<=\d):(?=\d)/g, "-");
}

/** Removes the spaces around a range's dash, so that splitting a list keeps the range whole. */
export function joinRanges(text: string): string {
  return text.replaceAll(" - ", "-");
}

/**
 * Returns the prefixes of a netmask or an address range, or undefined for any other text. Returns
 * none after recording a finding.
 */
export function expandPasted(cursor: Cursor, text: string, path?: string): string[] | undefined {
  const prefixes = expandPrefixes(text);
  if (prefixes === undefined) return undefined;
  if (typeof prefixes === "string") return cursor.report("cidr", prefixes, path) ?? [];
  return countPrefixes(cursor, prefixes.length - 1) ? prefixes : [];
}

/** Adds to the document's count. Returns false once it is over the limit, which is reported once. */
function countPrefixes(cursor: Cursor, count: number): boolean {
  const { pasted } = cursor;
  const limit = LIMITS.rangePrefixesPerDocument;
  if (pasted.addedPrefixes > limit) return false;
  pasted.addedPrefixes += count;
  if (pasted.addedPrefixes <= limit) return true;
  cursor.report(
    "limit",
    `the address ranges of this document add more than ${limit} prefixes; split it`,
  );
  return false;
}

/** Returns one peer for each prefix of a peer's range, each with the exceptions that lie in it. */
export function expandPeer(cursor: Cursor, peer: PeerSpec): PeerSpec[] {
  const { except, ...rest } = peer;
  const prefixes = expandPasted(cursor, peer.cidr ?? "", `${cursor.path}.cidr`);
  if (prefixes === undefined) return [peer];
  if (except === undefined || prefixes.length <= 1)
    return prefixes.map((cidr) => ({ ...peer, cidr }));
  // Each exception is compared with each prefix, so their number needs a bound too.
  if (!countPrefixes(cursor, except.length)) return [];
  const refuse = (message: string) =>
    cursor.report("except", message, `${cursor.path}.except`) ?? [];
  const isInside = (text: string) =>
    isCidr(text) &&
    readCidr(text).host === undefined &&
    prefixes.some((cidr) => containsCidr(cidr, text));
  const stray = except.find((text) => !isInside(text));
  if (stray !== undefined)
    return refuse(`"${stray}" is not a network inside ${peer.cidr}; correct or remove it`);
  const peers = prefixes.flatMap((cidr): PeerSpec[] => {
    const inside = except.filter((text) => containsCidr(cidr, text));
    if (inside.some((text) => containsCidr(text, cidr))) return [];
    return [{ ...rest, cidr, ...(inside.length > 0 && { except: inside }) }];
  });
  return peers.length > 0 ? peers : refuse(`this excludes all of ${peer.cidr}; exclude less`);
}

/** Flattens expanded items. Each keeps its index, which admission uses to find its line. */
export function keepPositions<Item>(lists: readonly (readonly Item[])[]): Item[] {
  return [...lists.flatMap((list) => list.slice(0, 1)), ...lists.flatMap((list) => list.slice(1))];
}
