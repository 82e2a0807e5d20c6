import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { WireWriter } from "@ringwall/rendered";
import { routeName } from "@ringwall/routes";
import { Bodies } from "./bodies/bodies.ts";
import { PolicyClasses } from "./bodies/classes.ts";
import {
  type Comparison,
  changedUnits,
  compareConfigurations,
  EMPTY_CONFIGURATION,
} from "./configuration-diff.ts";
import { LabelIndex } from "./labels/label-index.ts";
import { PeerSets } from "./peers/peer-sets.ts";
import { PeerSources } from "./peers/peer-sources.ts";
import { SitePeers } from "./peers/site-peers.ts";
import { WideSets } from "./peers/wide-sets.ts";
import { EndpointBuckets } from "./routes/buckets.ts";
import { ClusterCallers } from "./routes/cluster-callers.ts";
import { ClusterView } from "./routes/cluster-view.ts";
import { RouteDecisions } from "./routes/decisions.ts";
import { RouteStore } from "./routes/route-store.ts";
import { VirtualNames } from "./routes/virtual-names.ts";
import { ReceiverDenials } from "./rules/receiver-denials.ts";
import { RuleLists } from "./rules/rule-lists.ts";
import { RulesetStore } from "./rules/ruleset-store.ts";
import { StringInterner } from "./store/string-interner.ts";
import { YieldBudget } from "./store/yield-budget.ts";
import { Containers } from "./workloads/containers.ts";
import { Fleet } from "./workloads/fleet.ts";
import { Inventory } from "./workloads/inventory.ts";
import { Quarantines } from "./workloads/quarantines.ts";
import { Roles } from "./workloads/roles.ts";
import { Sites } from "./workloads/sites.ts";

/** Maximum number of classes, label sets and selectors that are freed without yielding. */
const SWEPT_PER_STEP = 500;

/** Units of a configuration between two yields. */
const UNITS_PER_STEP = 500;

/**
 * All engine state, from labels and addresses up to rendered classes. Each component depends
 * on those declared before it, and reaches later ones only through the four callbacks below, and `denials.touch`.
 */
export class EngineState {
  readonly texts = new StringInterner();
  readonly labels = new LabelIndex();
  /** Scratch writer, shared by the peer and endpoint sets for encoding. */
  readonly writer = new WireWriter();
  readonly inventory = new Inventory(this.labels);
  readonly cluster = new ClusterView();
  readonly clusterCallers = new ClusterCallers(this.labels);
  readonly quarantines = new Quarantines();
  readonly sites = new Sites(this.texts);
  readonly sources = new PeerSources(this.labels, this.texts);
  readonly buckets: EndpointBuckets = new EndpointBuckets(this);
  readonly names = new VirtualNames();
  readonly decisions: RouteDecisions = new RouteDecisions(this);
  readonly routes: RouteStore = new RouteStore(this);
  readonly rulesetStore = new RulesetStore(this.labels, this.sources);
  readonly containers = new Containers(this.rulesetStore);
  readonly roles: Roles = new Roles(this);
  readonly fleet: Fleet = new Fleet(this);
  readonly peers: PeerSets = new PeerSets(this);
  readonly sitePeers: SitePeers = new SitePeers(this);
  readonly wideSets: WideSets = new WideSets(this);
  readonly lists = new RuleLists(this.labels, this.rulesetStore);
  readonly denials: ReceiverDenials = new ReceiverDenials(this);
  readonly classes: PolicyClasses = new PolicyClasses(this);
  readonly bodies: Bodies = new Bodies(this);
  #configuration: Configuration = EMPTY_CONFIGURATION;
  /** Components to garbage-collect, ordered so that referrers are swept before their referents. */
  readonly #sweeps: readonly { sweep(): void }[] = [
    this.lists,
    this.rulesetStore,
    this.peers,
    this.buckets,
    this.sites,
    this.inventory,
    this.clusterCallers,
    this.labels,
    this.texts,
    this.fleet,
  ];

  /** The number of guests from which a set is wide. Infinity if none is. */
  readonly wideGuests: number;

  constructor(wideGuests: number) {
    this.wideGuests = wideGuests;
  }

  specOf(workload: number): WorkloadSpec | undefined {
    return this.fleet.get(workload);
  }

  findSpec(id: string): WorkloadSpec | undefined {
    return this.fleet.findSpec(id);
  }

  labelSetOf(workload: number): number {
    return this.roles.sets.of(workload);
  }

  addressesMoved(set: number, texts: readonly number[]): void {
    this.peers.moved(set, texts);
  }

  /** Returns the units in which `after` may differ from the current configuration. */
  comparisonFor(after: Configuration): Comparison {
    return compareConfigurations(this.#configuration, after);
  }

  /** Applies the changes that decide workloads' labels, modes and outbounds. */
  applyInventory(
    configuration: Configuration,
    { before, after }: Comparison,
  ): Generator<void, void> {
    if (before.routes.length + after.routes.length > 0)
      this.clusterCallers.configure(configuration.routes);
    if ([before, after].some((each) => each.inventory.length > 0 || each.containers?.length))
      this.containers.configure(configuration);
    return applyUnitDiff(before.inventory, after.inventory, this.inventory);
  }

  /**
   * Applies changes to services, groups, rulesets and routes, and makes `configuration` current.
   */
  *applyConfiguration(
    configuration: Configuration,
    { before, after }: Comparison,
  ): Generator<void, void> {
    this.#configuration = configuration;
    this.denials.touchAll();
    this.quarantines.configure(configuration, [before, after]);
    yield* applyUnitDiff(before.services, after.services, {
      put: ({ name, entries }) => this.rulesetStore.defineService(name, entries),
      remove: (name) => this.rulesetStore.defineService(name, undefined),
    });
    const touch = (source: number, text: number) => {
      this.peers.touch(source, text);
      // A site's set can gain or lose the prefix while the common one stays as it is.
      this.sites.touchAll();
    };
    const defineGroup = (name: string, cidrs: readonly string[]) => {
      this.sources.defineGroup(name, cidrs, touch);
      this.rulesetStore.defineGroup(name, cidrs);
    };
    yield* applyUnitDiff(before.addressGroups, after.addressGroups, {
      put: ({ name, cidrs }) => defineGroup(name, cidrs),
      remove: (name) => defineGroup(name, []),
    });
    yield* applyUnitDiff(before.rulesets, after.rulesets, this.rulesetStore);
    yield* applyUnitDiff(before.routes, after.routes, this.routes, routeName);
    yield* applyUnitDiff(before.clusterServices ?? [], after.clusterServices ?? [], {
      put: (service) => this.decisions.defineService(service.name, service),
      remove: (name) => this.decisions.defineService(name, undefined),
    });
  }

  /** Discards the state retained from before the last flush, and frees unreferenced objects. */
  *collectGarbage(): Generator<void, void> {
    this.peers.sets.discardPrevious();
    this.peers.expired.discardPrevious();
    this.sitePeers.discardPrevious();
    this.wideSets.discardPrevious();
    this.buckets.sets.discardPrevious();
    const gone = this.classes.sweep();
    for (const policyClass of gone) this.bodies.drop(policyClass);
    // Yielding is safe only after these two calls, when bodies, sets and decisions agree again.
    this.bodies.discardPrevious();
    this.decisions.sweep();
    const isLong = gone.length + this.labels.unused > SWEPT_PER_STEP;
    for (const part of this.#sweeps) {
      if (isLong) yield;
      part.sweep();
    }
  }
}

/** Receives the changes to one list of units. */
interface UnitSink<Unit> {
  put(unit: Unit): void;
  /** Must ignore unknown names. */
  remove(name: string): void;
}

/** Applies the diff of two unit lists to `part`: removals first, then additions and changes. */
function* applyUnitDiff<Unit extends { readonly name: string }>(
  before: readonly Unit[],
  after: readonly Unit[],
  part: UnitSink<Unit>,
  nameOf: (unit: Unit) => string = ({ name }) => name,
): Generator<void, void> {
  const { gone, put } = changedUnits(before, after, nameOf);
  const pause = new YieldBudget(UNITS_PER_STEP);
  for (const name of gone) {
    if (pause.isDue(1)) yield;
    part.remove(name);
  }
  for (const unit of put) {
    if (pause.isDue(1)) yield;
    part.put(unit);
  }
}
