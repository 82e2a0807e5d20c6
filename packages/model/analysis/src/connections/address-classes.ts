import { isIpv6, packetCidr } from "@ringwall/addresses";
import type { WorkloadSpec } from "@ringwall/policy";
import { append, isCidr, isLocalAddress, privateAddresses, siteOf } from "@ringwall/policy";
import { type BitSet, bitSet, membersOf } from "./bit-set.ts";

/** A prefix minus some prefixes nested in it. */
export interface PrefixPart {
  readonly prefix: string;
  readonly without: readonly string[];
}

/** A set of addresses. */
export interface Callers {
  /** The part of the set that belongs to no workload. */
  readonly prefixes: readonly PrefixPart[];
  /** True if `prefixes`, including the workloads inside them, describe the set exactly. */
  readonly whole: boolean;
  /** The workload addresses in the set. */
  readonly addresses: readonly string[];
}

/** The host route of a workload address, with the label profile of that workload. */
interface AssignedRoute {
  readonly route: string;
  readonly profile: number;
  /** Set for a local address, which its guest shares with no holder on another site. */
  readonly local?: { readonly guest: string; readonly site: string };
}

interface PrefixNode {
  readonly text: string;
  readonly length: number;
  /** Index of the smallest enclosing prefix, or -1 for the root (`/0`) of an address family. */
  readonly parent: number;
}

interface AssignedClass {
  readonly node: number;
  readonly profiles: readonly number[];
  readonly addresses: string[];
  /** The guests whose local addresses are among `addresses`. */
  guests?: string[];
}

const FAMILIES = ["0.0.0.0/0", "::/0"] as const;
/** Greater than any prefix length. */
const ABOVE_MAX_LENGTH = 129;

/**
 * Partitions the IPv4 and IPv6 address space into equivalence classes that no rule can distinguish.
 * Two addresses share a class if they lie in the same prefixes and are either both unassigned
 * or assigned to workloads with the same profiles. A set of addresses is then a bit set of classes.
 */
export class AddressClasses {
  readonly #nodes: PrefixNode[] = [];
  readonly #nodeOf = new Map<string, number>();
  /** Prefix lengths in use, longest first, keyed by whether the family is IPv6. */
  readonly #lengths = new Map<boolean, number[]>();
  /** Class of each node's unassigned addresses. Absent if the node has none. */
  readonly #unassigned = new Map<number, number>();
  readonly #assigned: AssignedClass[];
  /** The classes that contain each profile's addresses. */
  readonly #ofProfile = new Map<number, number[]>();
  /** Indexes into `#assigned`, keyed by node and profiles. */
  readonly #places = new Map<string, number>();
  /** The classes of each site's local addresses. Empty without `bySite`. */
  readonly #ofSite = new Map<string, number[]>();
  /** Indexes into `#assigned`, keyed by host route, and for a local address also by site. */
  readonly #placeOf = new Map<string, number>();
  /** Classes by their smallest enclosing prefix. `#inside` lists each prefix's direct children. */
  readonly #membersAt: readonly number[][];
  readonly #inside: readonly number[][];
  /** Cache for `ofPrefix`: by prefix length, the classes with an address in each such prefix. */
  readonly #within = new Map<number, ReadonlyMap<string, readonly number[]>>();
  #ipv4: BitSet | undefined;
  readonly size: number;
  /** Every address. */
  readonly all: BitSet;
  /** The same, without the classes that only `former` addresses have. */
  readonly current: BitSet;

  /**
   * `former` lists addresses that their workloads have since lost. Each gets a class, returned by
   * `ofFormer`, as if that workload were still its only holder. With `bySite`, each site's local
   * addresses get classes of their own.
   */
  constructor(
    prefixes: Iterable<string>,
    assigned: Iterable<AssignedRoute>,
    former: Iterable<AssignedRoute> = [],
    bySite = false,
  ) {
    this.#buildPrefixTree(prefixes);
    const holders = new Map<string, Set<number>>();
    const guests = new Map<string, string[]>();
    for (const { route, profile, local } of assigned) {
      const key = local ? `${route} ${local.site}` : route;
      const profiles = holders.get(key);
      if (profiles === undefined) holders.set(key, new Set([profile]));
      else profiles.add(profile);
      if (local) append(guests, key, local.guest);
    }
    const free = this.#nodes.map(({ text, length }) => 1n << BigInt(bitsOf(text) - length));
    for (const { parent, length, text } of this.#nodes) {
      const above = free[parent];
      if (above !== undefined) free[parent] = above - (1n << BigInt(bitsOf(text) - length));
    }
    this.#assigned = [];
    for (const [key, profiles] of holders) {
      const [route = key, site] = guests.has(key) ? key.split(" ") : [];
      const node = this.#longestMatch(route, ABOVE_MAX_LENGTH);
      // On other sites, a local address is still unassigned.
      if (site === undefined) free[node] = (free[node] ?? 0n) - 1n;
      const sorted = [...profiles].sort((a, b) => a - b);
      const place = this.#classOf(node, sorted, bySite ? site : undefined);
      const found = this.#assigned[place];
      this.#placeOf.set(key, place);
      found?.addresses.push(bareAddress(route));
      if (site === undefined || found === undefined) continue;
      found.guests ??= [];
      found.guests.push(...(guests.get(key) ?? []));
      if (bySite) append(this.#ofSite, site, place);
    }
    const currentCount = this.#assigned.length;
    for (const { route, profile } of former) {
      this.#classOf(this.#longestMatch(route, ABOVE_MAX_LENGTH), [profile]);
    }
    for (const [at, count] of free.entries()) {
      if (count > 0n) this.#unassigned.set(at, this.#unassigned.size);
    }
    for (const [at, { profiles }] of this.#assigned.entries()) {
      for (const profile of profiles) {
        append(this.#ofProfile, profile, this.#unassigned.size + at);
      }
    }
    this.#inside = this.#nodes.map(() => []);
    for (const [at, { parent }] of this.#nodes.entries()) this.#inside[parent]?.push(at);
    this.#membersAt = this.#nodes.map(() => []);
    for (const [node, at] of this.#unassigned) this.#membersAt[node]?.push(at);
    for (const [at, { node }] of this.#assigned.entries()) {
      this.#membersAt[node]?.push(this.#unassigned.size + at);
    }
    this.size = this.#unassigned.size + this.#assigned.length;
    this.all = (1n << BigInt(this.size)) - 1n;
    this.current = (1n << BigInt(this.#unassigned.size + currentCount)) - 1n;
  }

  /** Returns the addresses of all workloads with one of these profiles. */
  assignedTo(profiles: Iterable<number>): BitSet {
    const members = Array.from(profiles, (profile) => this.#ofProfile.get(profile) ?? []);
    return bitSet(members.flat(), this.size);
  }

  /** Returns an address's current class. An unassigned address has the class of its prefix. */
  ofAddress(route: string): readonly number[] {
    const place = this.#placeOf.get(route);
    return place === undefined ? this.ofUnassigned(route) : [this.#unassigned.size + place];
  }

  /** Like `ofAddress`, for one of a workload's own addresses, which may be local. */
  ofAssigned(workload: WorkloadSpec, route: string): readonly number[] {
    if (!isLocalRoute(workload, route)) return this.ofAddress(route);
    const place = this.#placeOf.get(`${route} ${siteOf(workload)}`);
    return place === undefined ? this.ofUnassigned(route) : [this.#unassigned.size + place];
  }

  /** Returns each site's local addresses. Empty without `bySite`. */
  localBySite(): ReadonlyMap<string, BitSet> {
    const setOf = (places: readonly number[]) =>
      bitSet(
        places.map((at) => this.#unassigned.size + at),
        this.size,
      );
    return new Map(Array.from(this.#ofSite, ([site, places]) => [site, setOf(places)]));
  }

  /** Returns the ids of the guests with a local address in a set. */
  localGuestsIn(set: BitSet): string[] {
    return [...new Set(this.#assignedIn(set).flatMap(({ guests = [] }) => guests))];
  }

  /**
   * Returns the class of the unassigned addresses in the smallest known prefix that contains
   * `cidr`. Empty if workloads hold all of its addresses.
   */
  ofUnassigned(cidr: string): readonly number[] {
    const member = this.#unassigned.get(this.#longestMatch(cidr, lengthOf(cidr) + 1));
    return member === undefined ? [] : [member];
  }

  /** The class of one of the `former` addresses. */
  ofFormer(route: string, profile: number): readonly number[] {
    const place = this.#places.get(`${this.#longestMatch(route, ABOVE_MAX_LENGTH)}|${profile}`);
    return place === undefined ? [] : [this.#unassigned.size + place];
  }

  /**
   * Returns every class with an address in `prefix`, which need not be known to the constructor.
   */
  ofPrefix(prefix: string): readonly number[] {
    const length = lengthOf(prefix);
    const inside = this.#within.get(length) ?? this.#groupBy(length);
    this.#within.set(length, inside);
    return [...new Set([...this.ofUnassigned(prefix), ...(inside.get(prefix) ?? [])])];
  }

  /** Returns the classes whose addresses belong to workloads of several profiles. */
  shared(): { readonly member: number; readonly profiles: readonly number[] }[] {
    return this.#assigned.flatMap(({ profiles }, at) =>
      profiles.length > 1 ? [{ member: this.#unassigned.size + at, profiles }] : [],
    );
  }

  /** Returns every address of an IP version. */
  inFamily(ipVersion: 4 | 6): BitSet {
    this.#ipv4 ??= this.inPrefix(FAMILIES[0]);
    return ipVersion === 4 ? this.#ipv4 : this.all ^ this.#ipv4;
  }

  /** Returns every address of the IP version that a class belongs to. */
  familyOf(member: number): BitSet {
    return this.inFamily((this.inFamily(4) >> BigInt(member)) & 1n ? 4 : 6);
  }

  /** Returns the unassigned addresses of the classes that `pick` chooses by their prefixes. */
  unassignedWhere(pick: (prefixes: readonly string[]) => readonly string[]): BitSet {
    const prefixes = [...this.#unassigned.keys()].flatMap((node) => this.#nodes[node]?.text ?? []);
    return bitSet(
      pick(prefixes).flatMap((prefix) => this.ofUnassigned(prefix)),
      this.size,
    );
  }

  /** Returns the unassigned addresses in a set. */
  unassignedIn(set: BitSet): BitSet {
    return set & ((1n << BigInt(this.#unassigned.size)) - 1n);
  }

  /** Returns the addresses in a prefix that was passed to the constructor. Empty for any other. */
  inPrefix(cidr: string): BitSet {
    const top = this.#nodeOf.get(packetCidr(cidr));
    if (top === undefined) return 0n;
    const members: number[] = [];
    const nodes = [top];
    for (const node of nodes) {
      for (const member of this.#membersAt[node] ?? []) members.push(member);
      for (const inner of this.#inside[node] ?? []) nodes.push(inner);
    }
    return bitSet(members, this.size);
  }

  /** Number of workloads' addresses in a set. */
  countAssigned(set: BitSet): number {
    return this.#assignedIn(set).reduce((sum, { addresses }) => sum + addresses.length, 0);
  }

  /** Expands a set of classes into prefixes and addresses. */
  callers(set: BitSet): Callers {
    const members = new Set(membersOf(set));
    const isIn: boolean[] = [];
    const parts = new Map<number, { prefix: string; without: string[] }>();
    // The part that covers each node. A nested node that is not in the set becomes an exclusion.
    const partOf: (number | undefined)[] = [];
    for (const [at, { text, parent }] of this.#nodes.entries()) {
      const unassigned = this.#unassigned.get(at);
      const wasIn = isIn[parent] === true;
      const isNow = unassigned === undefined ? wasIn : members.has(unassigned);
      isIn[at] = isNow;
      const outer = partOf[parent];
      if (isNow && !wasIn) parts.set(at, { prefix: text, without: [] });
      if (!isNow && wasIn && outer !== undefined) parts.get(outer)?.without.push(text);
      partOf[at] = isNow ? (wasIn ? outer : at) : undefined;
    }
    const isWhole = this.#assigned.every(
      ({ node, addresses }, at) =>
        addresses.length === 0 || members.has(this.#unassigned.size + at) === isIn[node],
    );
    return {
      prefixes: [...parts.values()],
      whole: parts.size > 0 && isWhole,
      addresses: this.#assignedIn(set).flatMap(({ addresses }) => addresses),
    };
  }

  #groupBy(length: number): ReadonlyMap<string, readonly number[]> {
    const groups = new Map<string, number[]>();
    const put = (cidr: string, member: number) => {
      if (lengthOf(cidr) < length) return;
      append(groups, packetCidr(`${bareAddress(cidr)}/${length}`), member);
    };
    for (const [at, member] of this.#unassigned) put(this.#nodes[at]?.text ?? FAMILIES[0], member);
    for (const [key, place] of this.#placeOf)
      put(key.split(" ")[0] ?? key, this.#unassigned.size + place);
    return groups;
  }

  /** Returns the `#assigned` index of the class for a node and profiles, creating it if needed. */
  #classOf(node: number, profiles: readonly number[], site?: string): number {
    const key = `${node}|${profiles.join()}${site === undefined ? "" : `|${site}`}`;
    const known = this.#places.get(key);
    if (known !== undefined) return known;
    this.#places.set(key, this.#assigned.length);
    return this.#assigned.push({ node, profiles, addresses: [] }) - 1;
  }

  #assignedIn(set: BitSet): AssignedClass[] {
    return membersOf(set >> BigInt(this.#unassigned.size)).flatMap(
      (at) => this.#assigned[at] ?? [],
    );
  }

  /** Builds the prefix tree, shortest prefixes first, so that parents precede their children. */
  #buildPrefixTree(prefixes: Iterable<string>): void {
    const texts = new Set([...FAMILIES, ...Array.from(prefixes, packetCidr).filter(isCidr)]);
    const sorted = Array.from(texts, (text) => ({ text, length: lengthOf(text) })).sort(
      (a, b) => a.length - b.length,
    );
    for (const { text, length } of sorted) {
      const parent = this.#longestMatch(text, length);
      this.#nodeOf.set(text, this.#nodes.length);
      this.#nodes.push({ text, length, parent });
      const lengths = this.#lengths.get(isIpv6(text)) ?? [];
      if (lengths[0] !== length) lengths.unshift(length);
      this.#lengths.set(isIpv6(text), lengths);
    }
  }

  /** Longest-prefix match for `inner` among prefixes shorter than `below`. Returns -1 if none. */
  #longestMatch(inner: string, below: number): number {
    const address = bareAddress(inner);
    for (const length of this.#lengths.get(isIpv6(inner)) ?? []) {
      if (length >= below) continue;
      const node = this.#nodeOf.get(packetCidr(`${address}/${length}`));
      if (node !== undefined) return node;
    }
    return -1;
  }
}

/** A prefix without its length. */
export function bareAddress(cidr: string): string {
  return cidr.slice(0, cidr.indexOf("/"));
}

function bitsOf(cidr: string): number {
  return isIpv6(cidr) ? 128 : 32;
}

/** Returns the length of a prefix. */
export function lengthOf(cidr: string): number {
  return Number(cidr.slice(cidr.indexOf("/") + 1));
}

/** Returns the host routes under which a workload appears as a peer. Empty once it has expired. */
export function routesOf(workload: WorkloadSpec): string[] {
  return workload.presence === "expired" ? [] : lastRoutesOf(workload);
}

/** Returns the host routes of a workload's last registered addresses, even if it has expired. */
export function lastRoutesOf({ addresses }: WorkloadSpec): string[] {
  return addresses.flatMap((address) => hostRoute(address) ?? []);
}

/** Returns the host routes of a host's private bridges, which only its own guests see. */
export function privateRoutesOf(workload: WorkloadSpec): string[] {
  return privateAddresses(workload).flatMap((address) => hostRoute(address) ?? []);
}

/** True if a host route is that of one of a workload's local addresses. */
export function isLocalRoute(workload: WorkloadSpec, route: string): boolean {
  return workload.local !== undefined && isLocalAddress(workload, bareAddress(route));
}

/** Converts an address to its host route (`/32` or `/128`). Undefined if it is not an address. */
export function hostRoute(address: string): string | undefined {
  const route = packetCidr(address);
  // Only a valid address gains a length, so it needs no second parse.
  if (!address.includes("/")) return route.includes("/") ? route : undefined;
  return isCidr(route) && lengthOf(route) === bitsOf(route) ? route : undefined;
}
