import {
  isHostedPod,
  mayHostContainers,
  siteOf,
  type WorkloadSpec,
  withinGrants,
  ZONE_LABEL,
} from "@ringwall/policy";
import deepEqual from "fast-deep-equal";
import type { EndpointBuckets } from "../routes/buckets.ts";
import type { ClusterCallers } from "../routes/cluster-callers.ts";
import type { ClusterView } from "../routes/cluster-view.ts";
import type { RouteStore } from "../routes/route-store.ts";
import { Column } from "../store/column.ts";
import { IdAllocator } from "../store/id-allocator.ts";
import { IntLists } from "../store/int-lists.ts";
import { itemAt } from "../store/item-at.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import { StringIndex } from "../store/string-index.ts";
import type { StringInterner } from "../store/string-interner.ts";
import { YieldBudget } from "../store/yield-budget.ts";
import type { Containers } from "./containers.ts";
import type { Inventory } from "./inventory.ts";
import type { Quarantines } from "./quarantines.ts";
import type { Roles } from "./roles.ts";
import type { Sites } from "./sites.ts";

/** Maximum length of a workload id. */
const ID_LENGTH = 64;

interface FleetDeps {
  readonly buckets: EndpointBuckets;
  readonly cluster: ClusterView;
  readonly clusterCallers: ClusterCallers;
  readonly containers: Containers;
  /** Told of changes, although it depends on the fleet. */
  readonly denials: { touch(spec: WorkloadSpec | undefined, set: number): void; touchAll(): void };
  readonly inventory: Inventory;
  readonly quarantines: Quarantines;
  readonly roles: Roles;
  readonly routes: RouteStore;
  readonly sites: Sites;
  readonly texts: StringInterner;
  /** Called when addresses join or leave a label set. */
  addressesMoved(set: number, texts: readonly number[]): void;
}

/** Assigns each workload a number, and indexes workloads by id and by address. */
export class Fleet {
  readonly #deps: FleetDeps;
  readonly #ids = new IdAllocator();
  readonly #specs: (WorkloadSpec | undefined)[] = [];
  readonly #byName = new StringIndex({
    textOf: (workload) => this.#specs[workload]?.id,
    hashed: ID_LENGTH,
  });
  /** Workloads removed since the last `sweep`. One that returns in time keeps its number. */
  #departed = new Set<number>();
  /** The addresses under which each workload appears as a peer. */
  readonly #addresses = new IntLists("in heads");
  /** 1 for an expired workload, which is a peer of deny and pass rules only. */
  readonly #expired = new Column();
  /** The guests that have `isLapsed`, by their host's id. */
  readonly #lapsedGuests = new SetMultimap<string, number>();
  /** The workloads that have each address. Nearly always just one. */
  readonly #holders = new IntLists("in heads");

  constructor(deps: FleetDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#byName.size - this.#departed.size;
  }

  get(workload: number): WorkloadSpec | undefined {
    return this.#specs[workload];
  }

  /** Returns the number assigned to a workload id, or a negative value if it is unknown. */
  find(name: string): number {
    return this.#byName.find(name);
  }

  /** Returns the workload with this id, unless it was removed. */
  findSpec(id: string): WorkloadSpec | undefined {
    return this.#presentSpec(this.find(id));
  }

  name(workload: number): string {
    return this.#specs[workload]?.id ?? "";
  }

  isExpired(workload: number): boolean {
    return this.#expired.at(workload) === 1;
  }

  /** True for an expired workload whose agent, or whose host's agent, is merely silent. */
  isLapsed(workload: number): boolean {
    const spec = this.isExpired(workload) ? this.#specs[workload] : undefined;
    if (!spec?.isLapsed) return false;
    return spec.host === undefined || this.findSpec(spec.host)?.isLapsed === true;
  }

  /** Returns how many addresses a workload has. */
  addressCount(workload: number): number {
    return this.#addresses.length(workload);
  }

  addressAt(workload: number, index: number): number {
    return this.#addresses.at(workload, index);
  }

  /** Number of workloads that have an address. */
  holderCount(text: number): number {
    return this.#holders.length(text);
  }

  holderAt(text: number, index: number): number {
    return this.#holders.at(text, index);
  }

  /** Adds or replaces a workload. */
  put(registered: WorkloadSpec): void {
    const { containers } = this.#deps;
    const spec = withinGrants(registered, containers.grantsOf(registered));
    let workload = this.#byName.find(spec.id);
    const isReturning = workload >= 0 && this.#departed.delete(workload);
    const former = isReturning ? undefined : itemAt(this.#specs, workload);
    if (workload < 0) {
      workload = this.#ids.allocate();
      this.#byName.add(spec.id, workload);
    }
    this.#specs[workload] = spec;
    containers.register(former, registered);
    this.#applyChange(workload, former, spec);
  }

  /** Removes a workload, if present. */
  remove(name: string): void {
    const workload = this.#byName.find(name);
    const former = itemAt(this.#specs, workload);
    if (former === undefined || this.#departed.has(workload)) return;
    this.#departed.add(workload);
    this.#deps.containers.register(former, undefined);
    this.#applyChange(workload, former, undefined);
  }

  /**
   * Frees the numbers of removed workloads. Call it only when their ids are not needed any more.
   */
  sweep(): void {
    for (const workload of this.#departed) {
      this.#byName.remove(this.name(workload), workload);
      this.#specs[workload] = undefined;
      this.#ids.free(workload);
    }
    if (this.#departed.size > 0) this.#departed = new Set();
  }

  /** Re-evaluates the workloads that edits of the inventory, or of routes with `clusterIP`, may affect. */
  *applyInventory(perStep: number): Generator<void, void> {
    const { clusterCallers, inventory, roles } = this.#deps;
    const { workloads, sets } = inventory.takeTouched();
    const touchesPods = clusterCallers.takeChange();
    const touched = Array.from(workloads, (name) => this.#byName.find(name));
    for (
      let workload = 0;
      (sets.size > 0 || touchesPods) && workload < this.#ids.bound;
      workload++
    ) {
      const spec = touchesPods ? this.#presentSpec(workload) : undefined;
      if (sets.has(roles.baseOf(workload)) || (spec && hasPodRoutes(spec))) touched.push(workload);
    }
    const pause = new YieldBudget(perStep);
    for (const workload of touched) {
      if (pause.isDue(1)) yield;
      const spec = itemAt(this.#specs, workload);
      if (spec !== undefined) this.#applyChange(workload, spec, spec);
    }
  }

  /** Re-evaluates the container guests and the markers of the hosts that a change may affect. */
  *applyContainers(perStep: number): Generator<void, void> {
    const { containers, roles } = this.#deps;
    const bound = containers.takeAllTouched() ? this.#ids.bound : 0;
    for (let workload = 0; workload < bound; workload++)
      containers.touch(this.#presentSpec(workload));
    const pause = new YieldBudget(perStep);
    for (const id of containers.takeTouched()) {
      const [host, guests] = [this.find(id), containers.guestsOf(id)];
      if (pause.isDue(1 + guests.length)) yield;
      const spec = this.#presentSpec(host);
      const isHost = spec !== undefined && mayHostContainers(spec);
      if (containers.updateGrants(id, isHost ? roles.labelsOf(host) : undefined)) {
        for (const guest of guests) this.put(guest);
      }
      const enforced = guests
        .filter((guest) => isHost && roles.modeOf(this.find(guest.id)) === "enforced")
        .flatMap(({ container }) => container?.project ?? []);
      if (containers.updateMarkers(id, new Set(enforced)) && spec !== undefined) roles.touch(host);
    }
    // The guests above have touched their hosts again.
    containers.takeTouched();
  }

  /** Re-evaluates the workloads that a quarantine starts or stops cutting off. */
  *applyQuarantines(perStep: number): Generator<void, void> {
    const { quarantines, roles } = this.#deps;
    const change = quarantines.takeChange((id) => this.findSpec(id));
    if (change === undefined) return;
    const { next, ids, addresses } = change;
    const affected = new Set([
      ...ids.map((id) => this.find(id)).filter((workload) => workload >= 0),
      ...addresses.flatMap((address) => this.#holdersOf(address)),
      ...[...ids, ...addresses].flatMap((key) => [...quarantines.dependentsOf(key)]),
    ]);
    const pause = new YieldBudget(perStep);
    for (const workload of affected) {
      if (pause.isDue(1)) yield;
      this.#withdraw(workload, this.#presentSpec(workload), roles.sets.of(workload));
    }
    quarantines.isolation = next;
    this.#deps.denials.touchAll();
    for (const workload of affected) {
      if (pause.isDue(1)) yield;
      this.#publish(workload, this.#presentSpec(workload), roles.sets.of(workload));
    }
  }

  /** Re-evaluates the workloads of the hosts whose sites change their extent, or that get another kind of agent. */
  *applySites(perStep: number): Generator<void, void> {
    const { clusterCallers, roles, sites } = this.#deps;
    const toggled = new Set([...sites.takeToggled(), ...clusterCallers.takeToggledNodes()]);
    const pause = new YieldBudget(perStep);
    // A scan spares every fleet an index of guests by host.
    for (let workload = 0; toggled.size > 0 && workload < this.#ids.bound; workload++) {
      const spec = this.#presentSpec(workload);
      if (spec === undefined || !toggled.has(siteOf(spec))) continue;
      roles.assign(workload, spec);
      if (pause.isDue(1)) yield;
    }
  }

  /** Re-evaluates the pods whose routes may prefer other endpoints, after a change of zones or Services. */
  *applyPlaces(perStep: number): Generator<void, void> {
    const { buckets, cluster, roles, routes } = this.#deps;
    const change = cluster.takePlaceChange();
    if (change === undefined) return;
    buckets.followZones();
    if (change.hasNewPreference) routes.touchPods();
    const pause = new YieldBudget(perStep);
    for (let workload = 0; workload < this.#ids.bound; workload++) {
      const spec = this.#presentSpec(workload);
      if (spec === undefined || !hasPodRoutes(spec)) continue;
      if (!change.hasNewPreference && !change.nodes.has(siteOf(spec))) continue;
      roles.assign(workload, spec);
      if (pause.isDue(1)) yield;
    }
  }

  #presentSpec(workload: number): WorkloadSpec | undefined {
    return this.#departed.has(workload) ? undefined : itemAt(this.#specs, workload);
  }

  #holdersOf(address: string): readonly number[] {
    const text = this.#deps.texts.holdCidr(address);
    this.#deps.texts.release(text);
    return this.#holders.toArray(text);
  }

  /** Applies one workload's change, and marks the peer sets and buckets that it may affect. */
  #applyChange(workload: number, former?: WorkloadSpec, spec?: WorkloadSpec): void {
    const { cluster, containers, denials, quarantines, roles } = this.#deps;
    cluster.defineZone(this.name(workload), spec?.labels[ZONE_LABEL]);
    this.#deps.clusterCallers.defineNode(this.name(workload), former, spec);
    containers.touch(former);
    containers.touch(spec);
    const before = roles.sets.of(workload);
    if (spec === undefined) roles.remove(workload);
    else roles.assign(workload, spec);
    const after = roles.sets.of(workload);
    denials.touch(former, before);
    denials.touch(spec, after);
    if (before === after && isSameToOthers(former, spec)) return;
    if (former !== undefined) quarantines.track(workload, former, "delete");
    if (spec !== undefined) quarantines.track(workload, spec, "add");
    this.#withdraw(workload, former, before);
    this.#publish(workload, spec, after);
    if (former?.isLapsed === spec?.isLapsed) return;
    for (const guest of this.#lapsedGuests.of(this.name(workload)))
      this.#deps.addressesMoved(roles.sets.of(guest), this.#addresses.toArray(guest));
  }

  /** Takes a workload with label set `set` out of the buckets and peer sets. */
  #withdraw(workload: number, spec: WorkloadSpec | undefined, set: number): void {
    if (spec === undefined) return;
    const { buckets, texts } = this.#deps;
    buckets.count(workload, spec, set, -1);
    if (spec.isLapsed && spec.host) this.#lapsedGuests.delete(spec.host, workload);
    const left = this.#addresses.toArray(workload);
    this.#addresses.clear(workload);
    this.#deps.addressesMoved(set, left);
    for (const text of left) {
      this.#holders.remove(text, workload);
      texts.release(text);
    }
    this.#deps.sites.remove(workload);
  }

  /** Adds a workload with label set `set` to the buckets and peer sets. */
  #publish(workload: number, spec: WorkloadSpec | undefined, set: number): void {
    if (spec === undefined) return;
    const { buckets, quarantines, sites, texts } = this.#deps;
    sites.add(workload, spec, quarantines.isolation);
    buckets.count(workload, spec, set, 1);
    this.#expired.put(workload, spec.presence === "expired" ? 1 : 0);
    if (spec.isLapsed && spec.host) this.#lapsedGuests.add(spec.host, workload);
    const held = texts.holdCidrs(quarantines.isolation.peerAddresses(spec));
    for (const text of held) {
      this.#holders.push(text, workload);
      this.#addresses.push(workload, text);
    }
    this.#deps.addressesMoved(set, held);
  }
}

function hasPodRoutes(spec: WorkloadSpec): boolean {
  return isHostedPod(spec) || spec.holdsRoutes === true;
}

function isSameToOthers(former?: WorkloadSpec, spec?: WorkloadSpec): boolean {
  return (
    former?.presence === spec?.presence &&
    former?.mayReturn === spec?.mayReturn &&
    former?.isLapsed === spec?.isLapsed &&
    former?.silence === spec?.silence &&
    deepEqual(former?.passing, spec?.passing) &&
    deepEqual(former?.check, spec?.check) &&
    deepEqual(former?.addresses, spec?.addresses) &&
    former?.host === spec?.host &&
    former?.node === spec?.node &&
    (former && isHostedPod(former)) === (spec && isHostedPod(spec)) &&
    deepEqual(former?.bridgeAddresses, spec?.bridgeAddresses) &&
    deepEqual(former?.routedBridges, spec?.routedBridges) &&
    deepEqual(former?.privateSubnets, spec?.privateSubnets) &&
    (former?.container === undefined) === (spec?.container === undefined) &&
    deepEqual(former?.local, spec?.local) &&
    deepEqual(former?.rows, spec?.rows)
  );
}
