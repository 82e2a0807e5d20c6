/** Follows the VMs of the guests file by their MAC addresses, and tells them from their unlisted neighbours (ADR 55). */
import { isDeepStrictEqual } from "node:util";
import { normalizeCidr, prefixMatcher } from "@ringwall/addresses";
import {
  type ForwardingEntry,
  type HostNetwork,
  hostOnlyBridges,
  isGuestPort,
  type Link,
  leadsElsewhere,
  PORT_KINDS,
  roleByName,
} from "@ringwall/host-network";
import { onDockerBridges } from "../gaps/listed-containers.ts";
import type { VmState } from "../guest-backend.ts";
import { isVirtualMac } from "../ports/binding-sets.ts";
import { whereabouts } from "../ports/locate.ts";
import type { Placement } from "../ports/placements.ts";
import type { PortGuests } from "../ports/port-guests.ts";
import { type GuardedBridge, NO_VMS, type VmMemory, type VmMemoryFile } from "./vm-memory.ts";
import type { KnownVms, VmRules } from "./vm-rules.ts";

/** Some machines get a new MAC address at each start. */
const MAX_MACS = { ofAddress: 8, ofBridge: 1024 };

/** What the host looks like now. */
export interface VmSight {
  readonly guests: PortGuests;
  readonly host: HostNetwork;
  readonly placements: readonly Placement[];
  readonly stations: readonly ForwardingEntry[];
}

interface Vm {
  readonly id: string;
  readonly state: VmState;
  readonly addresses: readonly string[];
  readonly macs: readonly string[];
  /** True if it must not run at other addresses. One that has never had a policy here may not exist. */
  readonly isClosed: boolean;
  /** The ports with a carrier at which it has answered. */
  readonly homes: readonly Link[];
}

export class VmTracker {
  /** By listed address, why its VM, or a machine that may be that VM, needs attention. */
  gaps: ReadonlyMap<string, string> = new Map();
  /** Undefined while no VM is closed. */
  known: KnownVms | undefined;
  readonly #file: VmMemoryFile;
  #memory: VmMemory | undefined;
  #saved: VmMemory | undefined;

  constructor(file: VmMemoryFile) {
    this.#file = file;
  }

  /** True if `save` has something new to store. */
  get isUnsaved(): boolean {
    return !isDeepStrictEqual(this.#memory, this.#saved);
  }

  /** Rejects with `store-unwritable`. */
  async save(): Promise<void> {
    const memory = this.#memory;
    if (memory !== undefined) await this.#file.save(memory);
    this.#saved = memory;
  }

  remove(): Promise<void> {
    this.#memory = this.#saved = this.known = undefined;
    return this.#file.remove();
  }

  /** Returns the rules for the port table. Undefined if it needs none. */
  async follow(sight: VmSight): Promise<VmRules | undefined> {
    const { guests, host } = sight;
    this.gaps = new Map();
    this.known = undefined;
    if (guests.vms === undefined) return undefined;
    this.#memory ??= this.#saved = await this.#file.load();
    const macsAt = macsByPort(sight);
    const seen = rememberMacs(this.#memory.vms, sight);
    const vms = describeVms(seen, sight, macsAt);
    const bridges = guardBridges(this.#memory.bridges, vms, sight, macsAt);
    this.#memory = seen.size + bridges.size === 0 ? NO_VMS : { vms: seen, bridges };
    if (!guests.isEnforcing) return undefined;

    const closedVms = vms.filter(({ isClosed }) => isClosed);
    const homes = new Map(closedVms.flatMap((vm) => vm.macs.map((mac) => [mac, vm.addresses])));
    const guarded = [...bridges.values()];
    const openMacs = [
      ...guarded.flatMap(({ macs }) => macs),
      ...vms.flatMap(({ isClosed, macs }) => (isClosed ? [] : macs)),
    ];
    this.known = {
      homes,
      subnets: guarded.flatMap(({ subnets }) => subnets),
      openMacs: guarded.length === 0 ? [] : [...new Set(openMacs)],
      arriving: vms.flatMap(({ state, addresses }) => (state === "arriving" ? addresses : [])),
    };
    const [outer, ports] = [portsOf(host).filter(leadsElsewhere), ownPortsOf(host)];
    const placed = new Set(vms.flatMap((vm) => vm.homes));
    const closed = ports.filter((port) => {
      const mayBeVm = bridges.get(port.master ?? "")?.ports.includes(port.index) === false;
      return !placed.has(port) && (mayBeVm || macsAt(port).some((mac) => homes.has(mac)));
    });
    this.gaps = findGaps(closedVms, closed, bridges, sight, macsAt);
    const indexes = (links: readonly Link[]) => links.map(({ index }) => index);
    const open = guarded.length === 0 ? [] : ports.filter((port) => !closed.includes(port));
    return {
      ...this.known,
      ports: {
        home: indexes(closedVms.flatMap((vm) => vm.homes)),
        closed: indexes(closed),
        open: indexes(open),
        outer: indexes(outer),
        indexes: new Map(host.links.map(({ name, index }) => [name, index])),
      },
    };
  }
}

type MacsAt = (port: Link) => readonly string[];

function macsByPort({ stations }: VmSight): MacsAt {
  const byPort = Map.groupBy(stations, ({ link }) => link);
  return ({ index }) =>
    (byPort.get(index) ?? []).flatMap(({ mac, isLearned }) => (isLearned && mac) || []);
}

function portsOf({ links }: HostNetwork): Link[] {
  return links.filter(({ master, kind }) => master !== undefined && PORT_KINDS.includes(kind));
}

/** Returns the ports behind which a VM can be, also those without a carrier. */
function ownPortsOf(host: HostNetwork): Link[] {
  return portsOf(host).filter((port) => !leadsElsewhere(port));
}

function addressesOf({ bindings }: PortGuests): (id: string) => string[] {
  const listed = [...bindings].filter(([, { run }]) => run === undefined);
  const byHolder = Map.groupBy(listed, ([, { holder }]) => holder);
  return (id) => (byHolder.get(id) ?? []).map(([address]) => address);
}

/**
 * Records the MAC address seen at each listed address as its VM's. If an earlier one returns, the later
 * ones are forgotten: they belonged to another machine that had leased the address.
 */
function rememberMacs(before: VmMemory["vms"], { guests, placements }: VmSight): VmMemory["vms"] {
  const listedOf = addressesOf(guests);
  const next = new Map([...before].filter(([id]) => guests.vms?.has(id)));
  for (const [id, own] of Map.groupBy(placements, ({ holder }) => holder)) {
    if (!guests.vms?.has(id)) continue;
    const listed = listedOf(id);
    const isWhole = listed.every((address) => own.some((each) => each.address === address));
    const seen = new Map(
      [...(next.get(id) ?? [])].filter(([at]) => !isWhole || listed.includes(at)),
    );
    const isAnothers = (mac: string) =>
      next.entries().some(([other, at]) => other !== id && [...at.values()].flat().includes(mac));
    for (const { address, mac } of own) {
      if (mac === "" || isVirtualMac(mac) || isAnothers(mac)) continue;
      const macs = seen.get(address) ?? [];
      const known = macs.indexOf(mac);
      seen.set(
        address,
        known < 0 ? [...macs, mac].slice(-MAX_MACS.ofAddress) : macs.slice(0, known + 1),
      );
    }
    if (seen.size > 0) next.set(id, seen);
  }
  return next;
}

function describeVms(seen: VmMemory["vms"], sight: VmSight, macsAt: MacsAt): Vm[] {
  const { guests, host, placements } = sight;
  const listedOf = addressesOf(guests);
  const links = new Map(host.links.filter(isGuestPort).map((link) => [link.index, link]));
  const placed = Map.groupBy(placements, ({ holder }) => holder);
  return Array.from(guests.vms ?? [], ([id, state]) => {
    const addresses = listedOf(id);
    const macs = [...new Set([...(seen.get(id)?.values() ?? [])].flat())];
    const isExempt = addresses.some((each) => guests.bindings.get(each)?.mayUseAnySource);
    const isClosed = !isExempt && (state === "enforced" || (state !== "open" && macs.length > 0));
    const homes = (placed.get(id) ?? []).flatMap(({ port, mac }) => {
      const link = links.get(port);
      const present = link ? macsAt(link) : [];
      // A tap device can outlast its VM, which then comes back with another MAC address.
      const isReplaced = isClosed && mac !== "" && present.length > 0 && !present.includes(mac);
      return link === undefined || isReplaced ? [] : link;
    });
    return { id, state, addresses, macs, isClosed, homes };
  });
}

/** A port is an unlisted machine's if it is older than the guard, has a known one's MAC address, or cannot be a VM's. */
function guardBridges(
  before: VmMemory["bridges"],
  vms: readonly Vm[],
  sight: VmSight,
  macsAt: MacsAt,
): VmMemory["bridges"] {
  const { host } = sight;
  const closedVms = vms.filter(({ isClosed }) => isClosed);
  const placed = new Set(vms.flatMap(({ homes }) => homes));
  const ownMacs = new Set(vms.flatMap(({ macs }) => macs));
  const closedMacs = new Set(closedVms.flatMap(({ macs }) => macs));
  const next = new Map<string, GuardedBridge>();
  for (const [name, subnets] of privateSubnets(before, sight)) {
    const isOnBridge = prefixMatcher(subnets);
    const own = closedVms.filter(({ addresses }) => addresses.some(isOnBridge));
    const addresses = own.flatMap((vm) => vm.addresses).filter(isOnBridge);
    if (own.length === 0 || onDockerBridges(addresses, host).length > 0) continue;
    const known = before.get(name);
    const isComplete = own.every(({ homes }) => homes.some(({ bridge }) => bridge === name));
    const isUnlisted = (port: Link): boolean => {
      const macs = macsAt(port);
      if (placed.has(port) || macs.some((mac) => closedMacs.has(mac))) return false;
      if (known === undefined || isComplete || known.ports.includes(port.index)) return true;
      return macs.some((mac) => known.macs.includes(mac) || ownMacs.has(mac));
    };
    const ports = ownPortsOf(host).filter((port) => port.master === name && isUnlisted(port));
    const macs = [...new Set([...(known?.macs ?? []), ...ports.flatMap(macsAt)])];
    next.set(name, {
      subnets,
      macs: macs.filter((mac) => !ownMacs.has(mac)).slice(-MAX_MACS.ofBridge),
      ports: ports.map(({ index }) => index),
    });
  }
  return next;
}

/** Returns the subnets of the private bridges that no other rule closes. A bridge that is down keeps its own. */
function privateSubnets(
  before: VmMemory["bridges"],
  { guests, host }: VmSight,
): Map<string, readonly string[]> {
  const subnets = new Map(Array.from(before, ([name, bridge]) => [name, bridge.subnets]));
  const hostOnly = hostOnlyBridges(host);
  for (const { name, addresses = [] } of host.links) {
    const own = addresses.filter(({ isGlobal }) => isGlobal);
    const isOthers = roleByName(name) === "containers" || guests.otherBridges?.includes(name);
    if (own.length === 0 || !host.routes.addressed.includes(name)) continue;
    if (!hostOnly.has(name) || isOthers) subnets.delete(name);
    else
      subnets.set(
        name,
        own.map(({ address, length }) => normalizeCidr(`${address}/${length}`)),
      );
  }
  return subnets;
}

function findGaps(
  closedVms: readonly Vm[],
  closed: readonly Link[],
  guarded: VmMemory["bridges"],
  { host, placements }: VmSight,
  macsAt: MacsAt,
): Map<string, string> {
  const find = whereabouts(host.links, host.routes);
  const owned = new Set(placements.map(({ port }) => port));
  const gaps = new Map<string, string>();
  for (const { addresses, macs, homes } of closedVms) {
    const [address] = addresses;
    if (address === undefined || homes.length > 0) continue;
    const ports = addresses.flatMap((each) => find(each).candidates).filter(isGuestPort);
    const stray = closed.find((port) => macsAt(port).some((mac) => macs.includes(mac)));
    const newcomer = ports.find((port) => closed.includes(port));
    const open = ports.find((port) => !owned.has(port.index) && !leadsElsewhere(port));
    const silent = `${address} does not answer`;
    const fix = "list its address, or [] if it is not running";
    if (stray !== undefined)
      gaps.set(
        address,
        `${silent}, and the guest is closed at port ${stray.name}: list its new address`,
      );
    else if (newcomer !== undefined)
      gaps.set(
        address,
        `${silent}, so the new machine at port ${newcomer.name} is closed, because it may be the guest: ${fix}`,
      );
    else if (open !== undefined && (macs.length === 0 || !guarded.has(open.master ?? "")))
      gaps.set(
        address,
        `${silent}, so the guest may be the open machine at port ${open.name}: ${fix}`,
      );
  }
  return gaps;
}
