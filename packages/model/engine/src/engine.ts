import { StepCollector } from "./bodies/steps.ts";
import type {
  BodyChanges,
  ChangeWidth,
  ContentObject,
  QuarantinePart,
  SourceChange,
} from "./body-source.ts";
import { type EngineSizes, sizesOf } from "./engine-sizes.ts";
import { withPeers } from "./peers/quarantine-peers.ts";
import { PendingChanges } from "./pending.ts";
import type { EndpointCounts } from "./routes/buckets.ts";
import type { RouteReport } from "./routes/route-store.ts";
import { EngineState } from "./state.ts";
import { ScratchIdSet } from "./store/scratch-id-set.ts";
import { YieldBudget } from "./store/yield-budget.ts";
import type { KeptWorkload } from "./workloads/roles.ts";

/** Units of work between two yields: a few milliseconds. */
const WORKLOADS_PER_STEP = 1_000;
const CALLERS_PER_STEP = 500;
const RULES_PER_STEP = 2_000;
const MOVES_PER_STEP = 5_000;

/**
 * The incremental render engine. It keeps all inputs interned and re-renders only what a change
 * affects: the touched selectors, the peer sets that they feed, the bodies that use those sets, and
 * the workloads that have those bodies. The result does not depend on the order, repetition or
 * batching of changes, and equals a full render of the same inputs. Only the choice of wide sets does.
 *
 * A flush runs in slices of a few milliseconds, so that an actor can serve its mailbox in between.
 * Changes applied during a flush belong to the next one.
 */
export class Engine {
  readonly #state: EngineState;
  #pending = new PendingChanges();
  #running: Generator<void, BodyChanges> | undefined;
  readonly #steps: StepCollector;
  /** Label sets and workloads that the current flush has already visited. */
  readonly #rescopedSets = new ScratchIdSet();
  readonly #placed = new ScratchIdSet();
  #width: ChangeWidth = { bytes: 0, workloads: 0 };
  #routes: RouteReport = {
    empty: [],
    panicking: [],
    refusing: [],
    fallback: [],
    weighted: [],
    oversized: [],
    oldNodes: [],
    contested: [],
    refusedShares: [],
    unknownSlices: [],
  };

  /** With `wideGuests`, bodies only name the peer sets that so many guests allow. */
  constructor({ wideGuests = Number.POSITIVE_INFINITY }: { readonly wideGuests?: number } = {}) {
    this.#state = new EngineState(wideGuests);
    this.#steps = new StepCollector(this.#state);
  }

  /** The digest of the body that lists the wide sets, if there are any. Call it only between flushes. */
  get wideSets(): string | undefined {
    return this.#state.wideSets.digest("now");
  }

  /** Returns the guests that name a wide set whose members the last flush changed. Call it only between flushes. */
  usersOfChangedSets(): readonly string[] {
    const { classes, wideSets } = this.#state;
    const users = new Set(wideSets.changed.flatMap((source) => classes.usersOf(source)));
    return [...users]
      .filter(({ takesWideSets, head }) => takesWideSets && head?.head.kind === "body")
      .flatMap((policyClass) => classes.names(policyClass, new ScratchIdSet()));
  }

  /** The state of the routes after the last flush. */
  get routes(): RouteReport {
    return this.#routes;
  }

  /** The number of endpoints by health. Call it only between flushes. */
  get endpoints(): EndpointCounts {
    return this.#state.buckets.counts;
  }

  /** The width of the last flush. */
  get width(): ChangeWidth {
    return this.#width;
  }

  /** Queues changes for the next flush. */
  apply(changes: Iterable<SourceChange>): void {
    for (const change of changes) this.#pending.add(change);
  }

  /** Starts a flush of all queued changes. Does nothing if a flush is running. */
  begin(): void {
    if (this.#running === undefined) {
      const pending = this.#pending;
      this.#pending = new PendingChanges();
      this.#running = this.#flush(pending);
    }
  }

  /** Runs one slice of the flush. Returns the changes once it completes, otherwise undefined. */
  work(): BodyChanges | undefined {
    const step = this.#running?.next();
    if (step === undefined || !step.done) return undefined;
    this.#running = undefined;
    return step.value;
  }

  /** The workloads that stay enforced although the inventory gives them a weaker mode. */
  get keptEnforced(): ReadonlyMap<unknown, KeptWorkload> {
    return this.#state.roles.keptEnforced;
  }

  /** True if the configuration of the last flush has a quarantine's rulesets. */
  get hasQuarantineRules(): boolean {
    return this.#state.quarantines.hasRulesets;
  }

  /** The ids of the quarantined workloads, as of the last flush. */
  get quarantined(): ReadonlySet<string> {
    return this.#state.quarantines.isolation.workloads;
  }

  /**
   * Returns the known workloads among `ids`, and then those that an allow rule connects with them, up to
   * `limit` in all. Call it only between flushes.
   */
  withPeers(ids: readonly string[], limit: number): readonly string[] {
    return withPeers(this.#state, ids, limit);
  }

  /** Returns counts of the objects that the engine holds. */
  sizes(): EngineSizes {
    return sizesOf(this.#state);
  }

  /**
   * Returns a body's content objects: the manifest, then the sets that it refers to. Works for
   * current bodies and, until the next flush begins, for those that the last flush replaced.
   */
  objectsOf(digest: string): readonly ContentObject[] {
    return this.#state.bodies.objectsOf(digest);
  }

  /**
   * Content objects, manifest first, of the bodies that workloads would have if there were no limits.
   * Unknown workloads are left out. Call it only between flushes.
   */
  unlimitedBodies(workloads: readonly string[]): ReadonlyMap<string, readonly ContentObject[]> {
    const { bodies, classes, fleet } = this.#state;
    const byClass = new Map<number, readonly ContentObject[]>();
    const found = new Map<string, readonly ContentObject[]>();
    for (const id of workloads) {
      const workload = fleet.find(id);
      const policyClass = workload < 0 ? undefined : classes.of(workload);
      if (policyClass === undefined) continue;
      const objects = byClass.get(policyClass.index) ?? bodies.unlimitedObjects(policyClass);
      byClass.set(policyClass.index, objects);
      found.set(id, objects);
    }
    return found;
  }

  /** Returns a known workload's quarantines. Call it only between flushes. */
  quarantinePart(workload: string): QuarantinePart {
    const { bodies, classes, fleet } = this.#state;
    const index = fleet.find(workload);
    const policyClass = index < 0 ? undefined : classes.of(index);
    if (policyClass === undefined) throw new RangeError(`the workload ${workload} is unknown`);
    return bodies.quarantinePart(policyClass);
  }

  /**
   * Returns the encoded content objects for these digests, from the same bodies as `objectsOf`.
   * Scans every set.
   */
  find(digests: readonly string[]): ReadonlyMap<string, Uint8Array> {
    return this.#state.bodies.find(digests);
  }

  *#flush(pending: PendingChanges): Generator<void, BodyChanges> {
    const state = this.#state;
    yield* state.collectGarbage();
    const { configuration, workloads } = pending;
    const comparison = configuration === undefined ? undefined : state.comparisonFor(configuration);
    if (configuration !== undefined && comparison !== undefined) {
      yield* state.applyInventory(configuration, comparison);
      yield* state.fleet.applyInventory(WORKLOADS_PER_STEP);
    }
    yield* this.#applyWorkloads(workloads);
    // Free the change list early. On the first flush it holds the whole fleet.
    workloads.length = 0;
    yield* state.fleet.applyContainers(WORKLOADS_PER_STEP);
    if (configuration !== undefined && comparison !== undefined) {
      yield* state.applyConfiguration(configuration, comparison);
    }
    yield* state.fleet.applyQuarantines(WORKLOADS_PER_STEP);
    yield* state.fleet.applySites(WORKLOADS_PER_STEP);
    yield* state.fleet.applyPlaces(WORKLOADS_PER_STEP);
    state.rulesetStore.defineOutboundOnly(state.sites.hasOutboundOnly);
    const rerouted = yield* state.routes.applyEdits(CALLERS_PER_STEP);
    yield* this.#classify(rerouted);
    this.#width = yield* this.#updateSets();
    this.#routes = state.routes.report();
    yield* this.#render();
    return yield* this.#steps.collect(new YieldBudget(MOVES_PER_STEP));
  }

  *#applyWorkloads(workloads: PendingChanges["workloads"]): Generator<void, void> {
    const { fleet } = this.#state;
    for (let done = 0; done < workloads.length; done++) {
      if (done > 0 && done % WORKLOADS_PER_STEP === 0) yield;
      const change = workloads[done];
      if (typeof change === "string") fleet.remove(change);
      else if (change !== undefined) fleet.put(change);
    }
  }

  /** Puts workloads into their classes. */
  *#classify(rerouted: readonly number[]): Generator<void, void> {
    const { classes, denials, lists, roles } = this.#state;
    for (const set of roles.takeVacated()) lists.invalidate(set);
    const rescoped = yield* this.#rescoped();
    const denied = yield* denials.update();
    this.#placed.clear();
    const pause = new YieldBudget(MOVES_PER_STEP);
    // Rescoped workloads go first: creating classes in ruleset order improves memory locality.
    for (const some of [rescoped, roles.takeTouched(), rerouted, denied]) {
      for (const workload of some) {
        if (pause.isDue(1)) yield;
        if (!this.#placed.add(workload)) continue;
        const head = classes.of(workload)?.head;
        if (classes.assign(workload)) this.#steps.moved(workload, head);
      }
    }
  }

  /** Returns the workloads in the scope of any added, removed or changed ruleset. */
  *#rescoped(): Generator<void, readonly number[]> {
    const { rulesetStore, labels, lists, roles } = this.#state;
    const { sets } = roles;
    const found: number[] = [];
    this.#rescopedSets.clear();
    const pause = new YieldBudget(MOVES_PER_STEP);
    for (const scope of rulesetStore.takeTouchedScopes()) {
      if (pause.isDue(1 + labels.setCount(scope))) yield;
      for (let index = labels.setCount(scope) - 1; index >= 0; index--) {
        const set = labels.setAt(scope, index);
        if (!this.#rescopedSets.add(set)) continue;
        lists.invalidate(set);
        for (let at = sets.count(set) - 1; at >= 0; at--) found.push(sets.at(set, at));
      }
    }
    return found;
  }

  /** Brings peer sets and routes up to date, and marks the classes that use them as dirty. */
  *#updateSets(): Generator<void, ChangeWidth> {
    const { bodies, buckets, classes, decisions, peers, sites, wideSets } = this.#state;
    const changed = yield* peers.update();
    for (const source of wideSets.update()) classes.peersChanged(source);
    let workloads = 0;
    for (const source of changed) {
      const keepsBody = wideSets.has(source) ? bodies.keepsBody.bind(bodies) : undefined;
      workloads = Math.max(workloads, classes.peersChanged(source, keepsBody));
    }
    for (const source of peers.expired.changed) classes.peersChanged(source);
    for (const list of decisions.update()) {
      workloads = Math.max(workloads, classes.routesChanged(list.index));
    }
    for (const site of sites.changed) classes.siteChanged(site);
    const bytes = Math.max(peers.sets.largestChange(), buckets.sets.largestChange());
    return { bytes, workloads };
  }

  /** Renders the dirty classes. */
  *#render(): Generator<void, void> {
    const { bodies, classes } = this.#state;
    const pause = new YieldBudget(RULES_PER_STEP);
    for (const index of classes.takeDirty()) {
      const policyClass = classes.get(index);
      if (policyClass === undefined || !classes.hasWorkloads(policyClass)) continue;
      if (bodies.render(policyClass)) this.#steps.rendered(policyClass);
      if (pause.isDue(1 + policyClass.list.rules.length + policyClass.routes.decisions.length))
        yield;
    }
  }
}
