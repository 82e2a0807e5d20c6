import { normalizeDomain, packetCidr } from "@ringwall/addresses";
import { formatSelector, matches } from "@ringwall/labels";
import type { EffectiveWorkload, PeerSpec } from "@ringwall/policy";
import { addressesOnSite, append, peerPrefixes } from "@ringwall/policy";
import { bareAddress, hostRoute, lengthOf } from "../connections/address-classes.ts";
import { type BitSet, bitSet, EMPTY, membersOf } from "../connections/bit-set.ts";
import { matchesCondition } from "../connections/conditions.ts";
import { isLearnable } from "../connections/name-addresses.ts";

/** The addresses that one peer of a rule covers. */
export interface PeerMatch {
  readonly text: string;
  readonly bits: BitSet;
  readonly domain?: string;
  /** Expired workloads through which the peer covers an address. */
  readonly formerHolders: readonly string[];
}

/**
 * The addresses at the other end of a connection, as seen by one end's rules. Bit n stands for the
 * nth address. An entry may be a prefix, which then stands for its part that no other entry covers.
 */
export class RemoteAddresses {
  readonly list: readonly string[];
  readonly all: BitSet;
  /** The names that resolve to the addresses. */
  readonly #names: readonly string[];
  #learnable: BitSet | undefined;
  readonly #groups: ReadonlyMap<string, readonly string[]>;
  /** By prefix length, the addresses in each prefix of that length. Filled lazily. */
  readonly #inside = new Map<number, ReadonlyMap<string, BitSet>>();
  /** Workloads that have or last had one of the addresses. Selectors match only through them. */
  readonly #holders = new Map<EffectiveWorkload, number[]>();
  /** Those of them that allow rules match, which can lack other hosts' local addresses. */
  readonly #allowable = new Map<EffectiveWorkload, number[]>();

  constructor(
    list: readonly string[],
    everyone: readonly EffectiveWorkload[],
    groups: ReadonlyMap<string, readonly string[]>,
    names: readonly string[],
    end: { readonly site: string; readonly isInbound: boolean },
  ) {
    this.#names = names;
    this.list = list;
    this.all = (1n << BigInt(list.length)) - 1n;
    this.#groups = groups;
    const positions = new Map(list.map((cidr, at) => [cidr, at]));
    const addressesOf = addressesOnSite(
      end.site,
      everyone.map(({ workload }) => workload),
    );
    for (const member of everyone) {
      const admitted = addressesOf(member.workload, { ...end, isAllow: true });
      for (const address of addressesOf(member.workload, { ...end, isAllow: false })) {
        const at = positions.get(hostRoute(address) ?? "");
        if (at === undefined) continue;
        append(this.#holders, member, at);
        if (admitted.includes(address)) append(this.#allowable, member, at);
      }
    }
  }

  /** Returns the addresses in a set. */
  textsOf(bits: BitSet): string[] {
    return membersOf(bits).flatMap((at) => this.list[at] ?? []);
  }

  /** Matches a peer. Deny and pass rules (`keepsExpired`) also match expired workloads. */
  match(peer: PeerSpec, keepsExpired: boolean): PeerMatch {
    if (peer.domain !== undefined) return this.#matchDomain(normalizeDomain(peer.domain));
    let bits = EMPTY;
    if (peer.workloads !== undefined) {
      const formerHolders: string[] = [];
      for (const [{ labels, workload }, positions] of keepsExpired
        ? this.#holders
        : this.#allowable) {
        const isExpired = workload.presence === "expired";
        if ((isExpired && !keepsExpired) || !matches(peer.workloads, labels)) continue;
        if (isExpired) formerHolders.push(workload.id);
        for (const at of positions) bits |= 1n << BigInt(at);
      }
      return { text: `workloads ${formatSelector(peer.workloads)}`, bits, formerHolders };
    }
    const { except = [], ...whole } = peer;
    const excluded = except.reduce((set, cidr) => set | this.#bitsIn(cidr), EMPTY);
    const hit = peerPrefixes(whole, this.#groups).filter((cidr) => {
      const found = this.#bitsIn(cidr) & ~excluded;
      bits |= found;
      return found !== EMPTY;
    });
    const group = peer.addressGroup;
    const text =
      group === undefined ? hit.join(", ") : `address group ${group} (${hit.join(", ")})`;
    return { text, bits, formerHolders: [] };
  }

  #matchDomain(domain: string): PeerMatch {
    this.#learnable ??= bitSet(
      this.list.flatMap((cidr, at) => (isLearnable(cidr) ? [at] : [])),
      this.list.length,
    );
    const isNamed = this.#names.some((name) => matchesCondition({ domains: [domain] }, name));
    return {
      text: `domain ${domain}`,
      bits: isNamed ? this.#learnable : EMPTY,
      domain,
      formerHolders: [],
    };
  }

  #bitsIn(cidr: string): BitSet {
    const prefix = packetCidr(cidr);
    const length = lengthOf(prefix);
    const inside = this.#inside.get(length) ?? this.#groupBy(length);
    this.#inside.set(length, inside);
    return inside.get(prefix) ?? EMPTY;
  }

  #groupBy(length: number): Map<string, BitSet> {
    const inside = new Map<string, BitSet>();
    for (const [at, cidr] of this.list.entries()) {
      if (lengthOf(cidr) < length) continue;
      const outer = packetCidr(`${bareAddress(cidr)}/${length}`);
      inside.set(outer, (inside.get(outer) ?? EMPTY) | (1n << BigInt(at)));
    }
    return inside;
  }
}
