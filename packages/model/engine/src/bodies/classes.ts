import type { SitePeers } from "../peers/site-peers.ts";
import { mayNameWideSets, type WideSets } from "../peers/wide-sets.ts";
import type { RouteDecisions } from "../routes/decisions.ts";
import type { RouteStore } from "../routes/route-store.ts";
import type { ReceiverDenials } from "../rules/receiver-denials.ts";
import type { RuleLists } from "../rules/rule-lists.ts";
import type { RulesetStore } from "../rules/ruleset-store.ts";
import { DirtySet } from "../store/dirty-set.ts";
import { itemAt } from "../store/item-at.ts";
import { Links } from "../store/links.ts";
import { Membership, NO_LIST } from "../store/membership.ts";
import { ScratchIdSet } from "../store/scratch-id-set.ts";
import { SequenceInterner } from "../store/sequence-interner.ts";
import type { Containers } from "../workloads/containers.ts";
import type { Fleet } from "../workloads/fleet.ts";
import type { Roles } from "../workloads/roles.ts";
import type { Site } from "../workloads/sites.ts";
import { MODES } from "./modes.ts";
import type { PolicyClass } from "./policy-class.ts";

interface PolicyClassesDeps {
  readonly rulesetStore: RulesetStore;
  readonly containers: Containers;
  readonly decisions: RouteDecisions;
  readonly denials: ReceiverDenials;
  readonly fleet: Fleet;
  readonly lists: RuleLists;
  readonly roles: Roles;
  readonly routes: RouteStore;
  readonly sitePeers: SitePeers;
  readonly wideSets: WideSets;
}

/** What the workloads of a class have in common. */
type ClassKey = Pick<PolicyClass, "list" | "mode" | "routes" | "site" | "takesWideSets">;

/** Added to the mode in the key of a class that takes wide sets. */
const TAKES_WIDE_SETS = 16;

/** The policy classes and the workloads that are in each. */
export class PolicyClasses {
  readonly #deps: PolicyClassesDeps;
  readonly #keys = new SequenceInterner();
  readonly #classes: (PolicyClass | undefined)[] = [];
  readonly #members = new Membership();
  /** Reverse index from rulesets to the classes that use them. */
  readonly #byRuleset = new Links();
  readonly #byRoutes = new Links();
  readonly #bySite = new Links();
  /** Classes that need rendering. `#emptied` holds those that lost their last workload. */
  readonly #dirty = new DirtySet();
  readonly #emptied = new DirtySet();
  readonly #key = new Int32Array(4);
  /** The classes that `#linked` has already found. */
  readonly #found = new ScratchIdSet();

  constructor(deps: PolicyClassesDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#keys.size;
  }

  get(index: number): PolicyClass | undefined {
    return this.#classes[index];
  }

  /** Returns a workload's class, or undefined if the workload was removed. */
  of(workload: number): PolicyClass | undefined {
    return itemAt(this.#classes, this.#members.of(workload));
  }

  /** Assigns a workload to its class. Returns true if the class changed. */
  assign(workload: number): boolean {
    const { containers, denials, fleet, lists, roles, routes, wideSets } = this.#deps;
    const before = this.of(workload);
    const set = roles.sets.of(workload);
    // Only hosts have markers, and only guests have denials.
    const own = containers.markersOf(fleet.name(workload)) ?? denials.of(workload);
    const list = set === NO_LIST ? undefined : lists.of(set, own);
    const after =
      list &&
      this.#intern({
        list,
        mode: roles.modeOf(workload),
        routes: routes.listOf(workload),
        site: roles.siteOf(workload),
        takesWideSets: roles.takesWideSets(workload) && mayNameWideSets(list),
      });
    if (before === after) return false;
    wideSets.count(before, -1);
    wideSets.count(after, 1);
    this.#members.move(workload, after?.index ?? NO_LIST);
    if (before !== undefined) {
      before.names = undefined;
      if (!this.hasWorkloads(before)) this.#emptied.add(before.index);
    }
    if (after !== undefined) {
      after.names = undefined;
      if (after.head === undefined) this.#dirty.add(after.index);
    }
    return true;
  }

  /** Number of workloads in a class. */
  count({ index }: PolicyClass): number {
    return this.#members.count(index);
  }

  /**
   * Returns the ids of a class's workloads, omitting `except`, which have just joined the class.
   */
  names(policyClass: PolicyClass, except: ScratchIdSet): readonly string[] {
    if (policyClass.names !== undefined) return policyClass.names;
    const names = new Array<string>(this.count(policyClass));
    let found = 0;
    for (let at = 0; at < names.length; at++) {
      const workload = this.#members.at(policyClass.index, at);
      if (!except.has(workload)) names[found++] = this.#deps.fleet.name(workload);
    }
    if (found < names.length) return names.slice(0, found);
    policyClass.names = names;
    return names;
  }

  /** True if there is a workload in the class. */
  hasWorkloads(policyClass: PolicyClass): boolean {
    return this.count(policyClass) > 0;
  }

  /** Returns the classes that use a peer set. */
  usersOf(source: number): PolicyClass[] {
    const { rulesetStore } = this.#deps;
    const rulesets = Array.from({ length: rulesetStore.countOfSource(source) }, (_, rule) =>
      rulesetStore.ofSourceAt(source, rule),
    );
    return this.#linked(this.#byRuleset, rulesets.reverse());
  }

  /**
   * Marks every class that uses a peer set as dirty, unless `keepsBody` is true for it. Returns the number
   * of the workloads that use it.
   */
  peersChanged(source: number, keepsBody?: (policyClass: PolicyClass) => boolean): number {
    return this.#markAll(this.usersOf(source), keepsBody);
  }

  /** Marks every class that uses a route list as dirty. Returns the number of their workloads. */
  routesChanged(list: number): number {
    return this.#markAll(this.#linked(this.#byRoutes, [list]));
  }

  /** Marks every class of a site as dirty. */
  siteChanged({ index }: Site): void {
    this.#markAll(this.#linked(this.#bySite, [index]));
  }

  /** Returns and clears the set of dirty classes. */
  takeDirty(): readonly number[] {
    return this.#dirty.take();
  }

  /**
   * Deletes and returns the classes without workloads. If a workload needs one again, the class is
   * recreated and rendered from scratch, so no intervening change is missed.
   */
  sweep(): readonly PolicyClass[] {
    const emptied = this.#emptied.take().flatMap((index) => this.#classes[index] ?? []);
    const gone = emptied.filter((each) => !this.hasWorkloads(each));
    for (const policyClass of gone) this.#drop(policyClass);
    return gone;
  }

  /** Returns each class that is linked to any of `parts` once. */
  #linked(links: Links, parts: readonly number[]): PolicyClass[] {
    const found: PolicyClass[] = [];
    this.#found.clear();
    for (const part of parts) {
      for (let index = links.countOfLeft(part) - 1; index >= 0; index--) {
        const policyClass = this.#classes[links.rightAt(part, index)];
        if (policyClass && this.#found.add(policyClass.index)) found.push(policyClass);
      }
    }
    return found;
  }

  #markAll(
    classes: readonly PolicyClass[],
    keepsBody?: (policyClass: PolicyClass) => boolean,
  ): number {
    let workloads = 0;
    for (const policyClass of classes) {
      if (!keepsBody?.(policyClass)) this.#dirty.add(policyClass.index);
      workloads += this.count(policyClass);
    }
    return workloads;
  }

  #intern({ list, mode, routes, site, takesWideSets }: ClassKey): PolicyClass {
    this.#key[0] = list.index;
    this.#key[1] = MODES[mode] + (takesWideSets ? TAKES_WIDE_SETS : 0);
    this.#key[2] = routes.index;
    this.#key[3] = site?.index ?? 0;
    const index = this.#keys.intern(this.#key, site === undefined ? 3 : 4);
    const known = this.#classes[index];
    if (!this.#keys.created && known !== undefined) return known;
    const policyClass = {
      index,
      list,
      mode,
      routes,
      site,
      takesWideSets,
      head: undefined,
      manifestBytes: 0,
      renderedIn: 0,
      names: undefined,
    };
    this.#classes[index] = policyClass;
    this.#deps.lists.keep(list);
    this.#deps.decisions.lists.keep(routes);
    for (const ruleset of list.rulesets) this.#byRuleset.link(ruleset.index, index);
    if (routes.decisions.length > 0) this.#byRoutes.link(routes.index, index);
    if (site !== undefined) this.#bySite.link(site.index, index);
    this.#deps.sitePeers.count(policyClass, 1);
    return policyClass;
  }

  #drop(policyClass: PolicyClass): void {
    const { index, list, routes } = policyClass;
    this.#byRuleset.dropRight(index);
    this.#byRoutes.dropRight(index);
    if (policyClass.site !== undefined) this.#bySite.dropRight(index);
    this.#deps.sitePeers.count(policyClass, -1);
    this.#deps.lists.release(list);
    this.#deps.decisions.lists.release(routes);
    this.#classes[index] = undefined;
    this.#keys.remove(index);
  }
}
