import {
  exposedAddresses,
  type Isolation,
  isMachineGuest,
  siteOf,
  type WorkloadSpec,
} from "@ringwall/policy";
import { getOrInsert } from "../store/get-or-insert.ts";
import { IdAllocator } from "../store/id-allocator.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { StringInterner } from "../store/string-interner.ts";
import { ExposedAddresses } from "./exposed-addresses.ts";

/**
 * Whose policies differ from the common ones.
 * - `guests`: only the host's bridge addresses have another meaning, which is in its guests' outbound rules.
 * - `peers`: the host's too, because it has other hosts' guests' addresses on its own links.
 * - `routes`: their routes too, because it has guests with local addresses.
 */
type Extent = "none" | "guests" | "peers" | "routes";

/** A host with its VMs and containers, or with private bridges. */
export interface Site {
  readonly index: number;
  /** The host's id. */
  readonly id: string;
  readonly guests: Set<number>;
  /** The guests at each local address. */
  readonly holders: SetMultimap<number, number>;
  /** The guests at each of their other addresses. */
  readonly visible: SetMultimap<number, number>;
  /** Set if the host has private bridges. */
  host: Member | undefined;
  /** As of the last `takeToggled`. */
  extent: Extent;
}

/** What a workload contributes to its site. */
interface Member {
  readonly workload: number;
  readonly site: Site;
  readonly local: readonly number[];
  readonly visible: readonly number[];
  readonly exposed: readonly number[];
  readonly mayBeRouted: boolean;
  /** A host's addresses on its private bridges, and the subnets of those. */
  readonly gateways: readonly number[];
  readonly subnets: readonly string[];
}

/** Indexes the addresses that have a meaning of their own on some host. It is empty in a fleet without any. */
export class Sites {
  readonly #texts: StringInterner;
  readonly #ids = new IdAllocator();
  readonly #byId = new Map<string, Site>();
  readonly #members = new Map<number, Member>();
  readonly #exposed: ExposedAddresses;
  readonly #bySubnet = new SetMultimap<string, Site>();
  /** The guests that have each address as one that is not local. */
  readonly #byVisible = new SetMultimap<number, Member>();
  #outboundOnly = 0;
  /** The sites whose addresses have changed in this flush. */
  #changed = new Set<Site>();

  constructor(texts: StringInterner) {
    this.#texts = texts;
    this.#exposed = new ExposedAddresses(texts);
  }

  get changed(): ReadonlySet<Site> {
    return this.#changed;
  }

  /** True if some address counts in outbound rules only: a bridge's, or that of a guest that may be routed to. */
  get hasOutboundOnly(): boolean {
    return this.#outboundOnly > 0;
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  all(): Iterable<Site> {
    return this.#byId.values();
  }

  /** Returns the site whose policies a workload gets, or undefined if it gets the common ones. */
  of(spec: WorkloadSpec): Site | undefined {
    const site = this.#byId.size === 0 ? undefined : this.#byId.get(siteOf(spec));
    const isCommon = site?.extent === "none" || (site?.extent === "guests" && !spec.host);
    return isCommon ? undefined : site;
  }

  /** Returns the guests with local addresses on a host. */
  guestsOf(id: string): readonly number[] {
    const holders = this.#byId.get(id)?.holders;
    return holders === undefined
      ? []
      : [...holders.keys()].flatMap((text) => [...holders.of(text)]);
  }

  /** True if the peer sets that sites share leave out this address of a workload. */
  hides(workload: number, text: number, keepsRoutable: boolean): boolean {
    const guest = this.#members.size === 0 ? undefined : this.#members.get(workload);
    if (guest === undefined || (keepsRoutable && guest.mayBeRouted)) return false;
    return guest.local.includes(text);
  }

  /** Returns the addresses that stand only for a site's own workloads in a rule there, each with those. */
  takenOn(site: Site, isOutbound: boolean, isAllow: boolean): Map<number, ReadonlySet<number>> {
    const { host, holders, visible } = site;
    const taken = new Map<number, ReadonlySet<number>>();
    // Either guest may be the one that calls from a shared address, so a denial of the other stays.
    for (const text of isAllow ? this.#shared(site) : []) taken.set(text, visible.of(text));
    for (const subnet of host?.subnets ?? []) {
      for (const text of this.#exposed.within(subnet)) taken.set(text, visible.of(text));
    }
    if (host && isOutbound)
      for (const text of host.gateways) taken.set(text, new Set([host.workload]));
    for (const text of holders.keys()) taken.set(text, holders.of(text));
    return taken;
  }

  /** Takes a workload that is new, or was removed for a change. */
  add(workload: number, spec: WorkloadSpec, isolation: Isolation): void {
    const isGuest = isMachineGuest(spec);
    const gateways = spec.bridgeAddresses ? isolation.gatewayAddresses(spec) : [];
    const subnets = (spec.host === undefined && spec.privateSubnets) || [];
    if (!isGuest && gateways.length + subnets.length === 0) return;
    const id = siteOf(spec);
    const site = getOrInsert(
      this.#byId,
      id,
      (): Site => ({
        index: this.#ids.allocate(),
        id,
        guests: new Set(),
        holders: new SetMultimap(),
        visible: new SetMultimap(),
        host: undefined,
        extent: "none",
      }),
    );
    const addresses = isGuest ? isolation.peerAddresses(spec) : [];
    const local = spec.local?.addresses ?? [];
    const hold = (some: readonly string[]) => this.#texts.holdCidrs(some);
    const member = {
      workload,
      site,
      local: hold(local),
      visible: hold(addresses.filter((address) => !local.includes(address))),
      exposed: hold(exposedAddresses({ ...spec, addresses })),
      mayBeRouted: spec.local?.mayBeRouted === true,
      gateways: hold(gateways),
      subnets,
    };
    this.#members.set(workload, member);
    if (isGuest) site.guests.add(workload);
    else site.host = member;
    this.#track(member, "add");
  }

  remove(workload: number): void {
    const member = this.#members.size === 0 ? undefined : this.#members.get(workload);
    if (member === undefined) return;
    const { site, local, visible, exposed, gateways } = member;
    this.#track(member, "delete");
    this.#members.delete(workload);
    if (!site.guests.delete(workload)) site.host = undefined;
    for (const text of [...local, ...visible, ...exposed, ...gateways]) this.#texts.release(text);
  }

  /** Returns the ids of the sites whose extent has changed. */
  takeToggled(): ReadonlySet<string> {
    for (const subnet of this.#exposed.takeChanged()) {
      for (const site of this.#bySubnet.of(subnet)) this.#changed.add(site);
    }
    const toggled = new Set<string>();
    for (const site of this.#changed) {
      const extent = this.#extentOf(site);
      if (extent !== site.extent) toggled.add(site.id);
      site.extent = extent;
    }
    return toggled;
  }

  /** Marks every site as changed. */
  touchAll(): void {
    if (this.#changed.size < this.#byId.size) this.#changed = new Set(this.#byId.values());
  }

  /** Frees the sites without members. */
  sweep(): void {
    for (const { index, id, guests, host } of this.#changed) {
      if (guests.size > 0 || host !== undefined) continue;
      this.#byId.delete(id);
      this.#ids.free(index);
    }
    this.#changed.clear();
  }

  #extentOf(site: Site): Extent {
    const { host, holders } = site;
    // Asking for every subnet also makes `takeChanged` follow it.
    const used = host?.subnets.filter((subnet) => this.#exposed.within(subnet).size > 0) ?? [];
    if (holders.size > 0) return "routes";
    if (used.length > 0 || this.#shared(site).length > 0) return "peers";
    return host?.gateways.length ? "guests" : "none";
  }

  /** Returns the addresses of a site's guests that are not local, and that a guest of another host has too. */
  #shared({ visible, guests }: Site): number[] {
    return [...visible.keys()].filter((text) => {
      for (const holder of this.#exposed.holdersOf(text)) if (!guests.has(holder)) return true;
      return false;
    });
  }

  #track(member: Member, action: "add" | "delete"): void {
    const { workload, site, mayBeRouted, gateways } = member;
    for (const text of member.local) site.holders[action](text, workload);
    for (const text of member.visible) {
      site.visible[action](text, workload);
      this.#byVisible[action](text, member);
    }
    for (const text of member.exposed) {
      this.#exposed.track(text, workload, action);
      for (const other of this.#byVisible.of(text)) this.#changed.add(other.site);
    }
    for (const subnet of member.subnets) this.#bySubnet[action](subnet, site);
    if (mayBeRouted || gateways.length > 0) this.#outboundOnly += action === "add" ? 1 : -1;
    this.#changed.add(site);
  }
}
