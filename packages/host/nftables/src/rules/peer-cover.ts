import {
  isMapped,
  parseLength,
  parseV4,
  parseV6,
  rangeOf,
  unmappedText,
} from "@ringwall/addresses";
import { knownDifference } from "@ringwall/rendered";
import { listDifference } from "../table/list-difference.ts";
import { SetElements } from "../table/set-elements.ts";
import { inexpressible } from "./inexpressible.ts";

/**
 * A rule's peers as disjoint nftables sets, split by family and into hosts and prefixes. A peer
 * contained in another is omitted: an interval set rejects overlaps, and a host listed alongside
 * its own prefix would be matched twice.
 */
export interface PeerCover {
  /** Bare IPv4 addresses. */
  readonly hosts4: SetElements;
  /** IPv4 prefixes, sorted by address. */
  readonly nets4: SetElements;
  /** Bare IPv6 addresses. */
  readonly hosts6: SetElements;
  /** IPv6 prefixes, sorted by address. */
  readonly nets6: SetElements;
}

interface Net<Address> {
  readonly text: string;
  readonly first: Address;
  readonly last: Address;
}

/** A cached cover, with the address ranges of its prefixes. */
interface CachedCover {
  readonly cover: PeerCover;
  readonly within4: readonly Net<number>[];
  readonly within6: readonly Net<bigint>[];
}

/**
 * Maximum number of changed hosts for an incremental update, each of which copies one run of
 * elements. With more, the cover is recomputed.
 */
const MAX_INCREMENTAL_CHANGES = 64;

/** Cache of covers by list identity. Canonical peer lists are immutable and shared by rules. */
const covers = new WeakMap<readonly string[], CachedCover>();

/**
 * Returns the disjoint cover of a canonical peer list. If only a few hosts changed since `former`,
 * its cover is updated incrementally. Families never mix: `0.0.0.0/0` covers no IPv6 address, and
 * an IPv6 prefix covers no IPv4 address.
 *
 * Throws AgentError `policy-not-expressible`, naming the rule, for a peer that is not a CIDR or is
 * an IPv4-mapped prefix. No packet carries a mapped source, so such a peer would never match what
 * its author meant.
 */
export function peerCover(
  peers: readonly string[],
  ruleId: string,
  former?: readonly string[],
): PeerCover {
  const known = covers.get(peers);
  if (known !== undefined) return known.cover;
  const found = updateCover(peers, ruleId, former) ?? computeCover(peers, ruleId);
  covers.set(peers, found);
  return found.cover;
}

function updateCover(
  peers: readonly string[],
  ruleId: string,
  former: readonly string[] | undefined,
): CachedCover | undefined {
  const known = former === undefined ? undefined : covers.get(former);
  if (former === undefined || known === undefined) return undefined;
  const { removed, added } = knownDifference(former, peers) ?? listDifference(former, peers);
  if (removed.length + added.length > MAX_INCREMENTAL_CHANGES) return undefined;
  const gone = partitionPeers(removed, ruleId);
  const come = partitionPeers(added, ruleId);
  if ([gone, come].some(({ nets4, nets6 }) => nets4.length + nets6.length > 0)) return undefined;
  const { cover, within4, within6 } = known;
  // A host inside one of the prefixes is never an element, whether it is added or removed.
  const hosts4 = cover.hosts4.withChanges(gone.hosts4, outside(within4, come.hosts4, parseV4));
  const hosts6 = cover.hosts6.withChanges(gone.hosts6, outside(within6, come.hosts6, v6));
  return { cover: { ...cover, hosts4, hosts6 }, within4, within6 };
}

function computeCover(peers: readonly string[], ruleId: string): CachedCover {
  const { hosts4, hosts6, nets4, nets6 } = partitionPeers(peers, ruleId);
  const within4 = outermost(nets4);
  const within6 = outermost(nets6);
  const cover = {
    hosts4: SetElements.of(outside(within4, hosts4, parseV4)),
    nets4: SetElements.of(within4.map(({ text }) => text)),
    hosts6: SetElements.of(outside(within6, hosts6, v6)),
    nets6: SetElements.of(within6.map(({ text }) => text)),
  };
  return { cover, within4, within6 };
}

/** Parses peers and partitions them by family and into hosts and prefixes. */
function partitionPeers(peers: readonly string[], ruleId: string) {
  const hosts4: string[] = [];
  const hosts6: string[] = [];
  const nets4: Net<number>[] = [];
  const nets6: Net<bigint>[] = [];
  for (const peer of peers) {
    const slash = peer.lastIndexOf("/");
    const address = parseV4(peer, 0, slash);
    if (address >= 0) {
      const length = parseLength(peer, slash + 1, 32);
      if (length < 0) throw notCidr(peer, ruleId);
      if (length === 32) hosts4.push(peer.slice(0, slash));
      else nets4.push(net4(peer, address, length));
    } else {
      addV6(peer, slash, ruleId, hosts6, nets6);
    }
  }
  return { hosts4, hosts6, nets4, nets6 };
}

function outside<Address extends number | bigint>(
  nets: readonly Net<Address>[],
  hosts: readonly string[],
  addressOf: (host: string) => Address,
): readonly string[] {
  return nets.length === 0 ? hosts : hosts.filter((host) => !isIn(nets, addressOf(host)));
}

function addV6(
  peer: string,
  slash: number,
  ruleId: string,
  hosts: string[],
  nets: Net<bigint>[],
): void {
  const text = peer.slice(0, Math.max(slash, 0));
  const address = parseV6(text);
  const length = parseLength(peer, slash + 1, 128);
  if (address === undefined || text === "" || length < 0) throw notCidr(peer, ruleId);
  const range = rangeOf(address, length, 128);
  if (isMapped(range)) {
    const meant = `${unmappedText(range.first)}/${length - 96}`;
    throw inexpressible(
      `peer "${peer}" of rule "${ruleId}" is an IPv4-mapped prefix; write ${meant}`,
    );
  }
  if (length === 128) hosts.push(text);
  else nets.push({ text: peer, ...range });
}

function net4(text: string, address: number, length: number): Net<number> {
  const size = 2 ** (32 - length);
  const first = Math.floor(address / size) * size;
  return { text, first, last: first + size - 1 };
}

/**
 * Returns the prefixes that no other prefix contains. Two prefixes are always nested or disjoint,
 * so the result is disjoint.
 */
function outermost<Address extends number | bigint>(nets: readonly Net<Address>[]): Net<Address>[] {
  const sorted = [...nets].sort((a, b) => order(a.first, b.first) || order(b.last, a.last));
  const kept: Net<Address>[] = [];
  for (const net of sorted) {
    const outer = kept.at(-1);
    if (outer === undefined || net.first > outer.last) kept.push(net);
  }
  return kept;
}

function isIn<Address extends number | bigint>(
  nets: readonly Net<Address>[],
  address: Address,
): boolean {
  let low = 0;
  let high = nets.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const net = nets[middle];
    if (net !== undefined && net.last < address) low = middle + 1;
    else high = middle;
  }
  const net = nets[low];
  return net !== undefined && net.first <= address;
}

function order<Value extends number | bigint>(a: Value, b: Value): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function v6(host: string): bigint {
  // The fallback is unreachable: every host was parsed before it was added to the list.
  return parseV6(host) ?? 0n;
}

function notCidr(peer: string, ruleId: string): Error {
  return inexpressible(`peer "${peer}" of rule "${ruleId}" is not a CIDR`);
}
