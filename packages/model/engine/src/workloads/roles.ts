import { compareBytes } from "@ringwall/byte-order";
import { effectiveMode, grantedLabels, type ModeName, type WorkloadSpec } from "@ringwall/policy";
import type { LabelIndex } from "../labels/label-index.ts";
import type { ClusterCallers } from "../routes/cluster-callers.ts";
import type { RouteStore } from "../routes/route-store.ts";
import { Column } from "../store/column.ts";
import { Membership, NO_LIST } from "../store/membership.ts";
import type { Containers } from "./containers.ts";
import type { Inventory } from "./inventory.ts";
import type { Site, Sites } from "./sites.ts";

interface RolesDeps {
  readonly clusterCallers: ClusterCallers;
  readonly containers: Containers;
  readonly inventory: Inventory;
  readonly labels: LabelIndex;
  readonly routes: RouteStore;
  readonly sites: Sites;
  readonly wideGuests: number;
}

/** A workload that stays enforced although the inventory declares another mode, or none. */
export interface KeptWorkload {
  readonly id: string;
  readonly declaredMode: ModeName | undefined;
}

/** Tracks each workload's role: its effective labels, mode and outbound services. */
export class Roles {
  /** Workloads by their effective label set. */
  readonly sets = new Membership();
  readonly keptEnforced = new Map<number, KeptWorkload>();
  readonly #deps: RolesDeps;
  /** Each workload's base label set, plus 1. Selector units are matched against it. */
  readonly #bases = new Column();
  readonly #modes: (ModeName | undefined)[] = [];
  readonly #sites = new Map<number, Site>();
  /** 1 for a guest whose body may name wide sets. */
  readonly #takesWideSets = new Column();
  /** Workloads added, removed or given a new role since `takeTouched`. */
  #touched: number[] = [];
  /** Label sets that lost their last workload since `takeVacated`. */
  #vacated: number[] = [];

  constructor(deps: RolesDeps) {
    this.#deps = deps;
  }

  siteOf(workload: number): Site | undefined {
    return this.#sites.size === 0 ? undefined : this.#sites.get(workload);
  }

  takesWideSets(workload: number): boolean {
    return this.#takesWideSets.at(workload) === 1;
  }

  modeOf(workload: number): ModeName {
    return this.#modes[workload] ?? "visibility";
  }

  /**
   * Returns the label set that selector units are matched against, or -1 for an unknown workload.
   */
  baseOf(workload: number): number {
    return this.#bases.at(workload) - 1;
  }

  /** Returns a workload's effective labels. */
  labelsOf(workload: number): WorkloadSpec["labels"] {
    return this.#deps.labels.labels(this.sets.of(workload));
  }

  /** Has a workload put into its class again. */
  touch(workload: number): void {
    this.#touched.push(workload);
  }

  /** Computes and stores a workload's role. */
  assign(workload: number, spec: WorkloadSpec): void {
    const { id, enforced } = spec;
    const { clusterCallers, containers, inventory, labels: index, routes, sites } = this.#deps;
    const own = inventory.ownOf(id);
    const grants = containers.grantsOf(spec);
    const labels = grantedLabels(spec.labels, grants);
    const base = index.holdSet(own?.labels === undefined ? labels : { ...labels, ...own.labels });
    const overlay = inventory.overlay(base, own);
    const set = overlay.set ?? base;
    const declaredMode =
      grants.length === 0
        ? overlay.mode
        : effectiveMode(spec, own, overlay.units, grants).declaredMode;
    const mode = enforced ? "enforced" : (declaredMode ?? "visibility");
    const isKept = enforced && declaredMode !== "enforced";
    if (isKept) this.keptEnforced.set(workload, { id, declaredMode });
    else this.keptEnforced.delete(workload);
    index.keepSet(set);
    let declared = mergeOutbounds(spec.outbounds, overlay.outbounds);
    for (const grant of grants) declared = mergeOutbounds(declared, grant.outbounds ?? []);
    const outbounds = mergeOutbounds(declared, clusterCallers.outboundsOf(spec, set));
    const site = sites.of(spec);
    const hasMoved = site !== this.siteOf(workload);
    if (site !== undefined) this.#sites.set(workload, site);
    else if (hasMoved) this.#sites.delete(workload);
    const called = routes.enter(
      workload,
      set,
      outbounds,
      spec,
      site?.extent === "routes" ? site.id : "",
    );
    // A site's peers differ from the common ones, and the gateway orders a container guest's versions with
    // its host's addresses.
    const mayBeWide = spec.host !== undefined && spec.container === undefined && site === undefined;
    const takesWideSets = mayBeWide && Number.isFinite(this.#deps.wideGuests);
    const hasNewForm = called || hasMoved || takesWideSets !== this.takesWideSets(workload);
    if (hasNewForm || set !== this.sets.of(workload) || mode !== this.#modes[workload]) {
      this.#touched.push(workload);
    }
    this.#takesWideSets.put(workload, takesWideSets ? 1 : 0);
    this.#move(workload, base, set);
    this.#modes[workload] = mode;
  }

  /** Removes a workload. */
  remove(workload: number): void {
    this.#deps.routes.leave(workload);
    this.keptEnforced.delete(workload);
    this.#sites.delete(workload);
    this.#move(workload, NO_LIST, NO_LIST);
    this.#modes[workload] = undefined;
    this.#touched.push(workload);
  }

  /**
   * Returns the workloads added, removed or changed since the last call. May contain duplicates.
   */
  takeTouched(): readonly number[] {
    const touched = this.#touched;
    this.#touched = [];
    return touched;
  }

  /** Returns the label sets that became empty since the last call and still are. */
  takeVacated(): readonly number[] {
    const vacated = this.#vacated;
    this.#vacated = [];
    return vacated.filter((set) => this.sets.count(set) === 0);
  }

  /**
   * Replaces a workload's base and effective label sets. Takes over the caller's references to the
   * new ones, and releases the old ones.
   */
  #move(workload: number, base: number, set: number): void {
    const { labels } = this.#deps;
    const formerBase = this.baseOf(workload);
    const former = this.sets.of(workload);
    this.#bases.put(workload, base + 1);
    if (former !== set) this.sets.move(workload, set);
    if (former === NO_LIST) return;
    labels.releaseSet(formerBase);
    labels.releaseSet(former);
    if (this.sets.count(former) === 0) this.#vacated.push(former);
  }
}

/** Returns the union of a workload's outbounds and further ones, in byte order. */
function mergeOutbounds(own: readonly string[], declared: readonly string[]): readonly string[] {
  if (own.length < 2 && declared.length === 0) return own;
  return [...new Set([...own, ...declared])].sort(compareBytes);
}
