import {
  compileDependencies,
  type EntrySpec,
  namesWorkloads,
  type RulesetSpec,
} from "@ringwall/policy";
import type { LabelIndex } from "../labels/label-index.ts";
import type { PeerSources } from "../peers/peer-sources.ts";
import { DirtySet } from "../store/dirty-set.ts";
import { IdAllocator } from "../store/id-allocator.ts";
import { itemAt } from "../store/item-at.ts";
import { Links } from "../store/links.ts";
import { Membership, NO_LIST } from "../store/membership.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import { StringIndex } from "../store/string-index.ts";
import { type CompileDeps, type CompiledRule, compileRules, type Ruleset } from "./ruleset.ts";

/** Characters of a ruleset's name that are hashed. */
const NAME_LENGTH = 128;

/** Holds the compiled rulesets and the services and address groups that they refer to. */
export class RulesetStore {
  /** The rulesets with an inbound deny that names workloads. */
  readonly denying = new Set<Ruleset>();
  readonly #labels: LabelIndex;
  readonly #sources: PeerSources;
  readonly #plans: CompileDeps;
  readonly #ids = new IdAllocator();
  /** By index. Removed rulesets stay until the next flush, because bodies may still use them. */
  readonly #rulesets: (Ruleset | undefined)[] = [];
  readonly #byName = new StringIndex({
    textOf: (index) => this.#rulesets[index]?.spec.name,
    hashed: NAME_LENGTH,
  });
  readonly #byScope = new Membership();
  readonly #bySource = new Links();
  readonly #services = new Map<string, readonly EntrySpec[]>();
  /** Reverse index from service names to the rulesets that use them. */
  readonly #serviceUsers = new SetMultimap<string, RulesetSpec>();
  readonly #groups = new Map<string, readonly string[]>();
  /** Reverse index from address groups to the rulesets that use them with `except`. */
  readonly #groupUsers = new SetMultimap<string, RulesetSpec>();
  #retired: Ruleset[] = [];
  /** Scopes of the rulesets added, removed or changed since `takeTouchedScopes`. */
  readonly #touchedScopes = new DirtySet();

  constructor(labels: LabelIndex, sources: PeerSources) {
    this.#labels = labels;
    this.#sources = sources;
    this.#plans = {
      services: this.#services,
      addressGroups: this.#groups,
      sources,
      ports: new Map(),
      hasOutboundOnly: false,
    };
  }

  get addressGroups(): ReadonlyMap<string, readonly string[]> {
    return this.#groups;
  }

  ruleset(index: number): Ruleset | undefined {
    return this.#rulesets[index];
  }

  find(name: string): Ruleset | undefined {
    return itemAt(this.#rulesets, this.#byName.find(name));
  }

  /** Number of rulesets with this scope. */
  countOfScope(selector: number): number {
    return this.#byScope.count(selector);
  }

  ofScopeAt(selector: number, index: number): number {
    return this.#byScope.at(selector, index);
  }

  /** Number of rules with this source, counted once per rule and protocol. */
  countOfSource(source: number): number {
    return this.#bySource.countOfLeft(source);
  }

  /** Returns the ruleset of the `index`th rule that uses a source. */
  ofSourceAt(source: number, index: number): number {
    return this.#bySource.rightAt(source, index);
  }

  /** Adds or replaces a ruleset. */
  put(spec: RulesetSpec): void {
    this.remove(spec.name);
    const index = this.#ids.allocate();
    const scope = this.#labels.holdSelector(spec.scope);
    const { rules, closesInbound, closedIn, tiered } = compileRules(spec, this.#plans);
    const ruleset = { index, spec, scope, rules, closesInbound, closedIn, tiered };
    this.#rulesets[index] = ruleset;
    if (tiered.some(namesWorkloads)) this.denying.add(ruleset);
    this.#byName.add(spec.name, index);
    this.#byScope.move(index, scope);
    for (const { source } of rules) this.#bySource.link(source, index);
    const { services, addressGroups } = compileDependencies(spec);
    for (const service of services) this.#serviceUsers.add(service, spec);
    for (const group of addressGroups) this.#groupUsers.add(group, spec);
    this.#touchedScopes.add(scope);
  }

  /** Makes a ruleset without a scope from rules that no document has. It lasts until `retire`. */
  adopt(rules: readonly CompiledRule[]): Ruleset {
    const index = this.#ids.allocate();
    const spec = { name: "", scope: {} };
    const parts = { rules, closesInbound: false, closedIn: undefined, tiered: [] };
    const ruleset = { index, spec, scope: NO_LIST, ...parts };
    this.#rulesets[index] = ruleset;
    for (const { source } of rules) this.#sources.keep(source);
    return ruleset;
  }

  retire(adopted: Ruleset): void {
    this.#retired.push(adopted);
  }

  /** Removes a ruleset, if present. */
  remove(name: string): void {
    const ruleset = this.find(name);
    if (ruleset === undefined) return;
    const { index, scope, spec } = ruleset;
    this.denying.delete(ruleset);
    this.#byName.remove(name, index);
    this.#byScope.move(index, NO_LIST);
    const { services, addressGroups } = compileDependencies(spec);
    for (const service of services) this.#serviceUsers.delete(service, spec);
    for (const group of addressGroups) this.#groupUsers.delete(group, spec);
    this.#touchedScopes.add(scope);
    this.#retired.push(ruleset);
  }

  /**
   * Defines a service, or deletes it if `entries` is undefined. Recompiles the rulesets that use
   * it.
   */
  defineService(name: string, entries: readonly EntrySpec[] | undefined): void {
    if (entries === undefined) {
      this.#services.delete(name);
    } else {
      this.#services.set(name, entries);
    }
    for (const user of [...this.#serviceUsers.of(name)]) this.put(user);
  }

  /**
   * Defines an address group, or deletes it if `cidrs` is empty. Recompiles the rulesets that use it
   * with `except`. Other rules refer to the group through their peer source.
   */
  defineGroup(name: string, cidrs: readonly string[]): void {
    if (cidrs.length === 0) this.#groups.delete(name);
    else this.#groups.set(name, cidrs);
    for (const user of [...this.#groupUsers.of(name)]) this.put(user);
  }

  /** Sets `CompileDeps.hasOutboundOnly`. If it changes, recompiles the rulesets with outbound rules. */
  defineOutboundOnly(hasOutboundOnly: boolean): void {
    if (hasOutboundOnly === this.#plans.hasOutboundOnly) return;
    this.#plans.hasOutboundOnly = hasOutboundOnly;
    const users = this.#rulesets.flatMap((each) =>
      each?.spec.outbound && this.#byName.find(each.spec.name) === each.index ? each.spec : [],
    );
    for (const user of users) this.put(user);
  }

  /** Returns the scopes of the rulesets added, removed or changed since the last call. */
  takeTouchedScopes(): readonly number[] {
    return this.#touchedScopes.take();
  }

  /** Frees removed and replaced rulesets. */
  sweep(): void {
    for (const { index, scope, rules, closedIn } of this.#retired) {
      this.#bySource.dropRight(index);
      for (const { source } of rules) this.#sources.release(source);
      if (closedIn !== undefined) this.#sources.release(closedIn.source);
      if (scope !== NO_LIST) this.#labels.releaseSelector(scope);
      this.#rulesets[index] = undefined;
      this.#ids.free(index);
    }
    this.#retired = [];
    this.#plans.ports.clear();
  }
}
