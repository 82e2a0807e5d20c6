import {
  type Configuration,
  type Grants,
  grantsOnHost,
  mayHostContainers,
  NO_GRANTS,
  ProjectDecider,
  projectsRuleset,
  sortedContainers,
  type WorkloadSpec,
} from "@ringwall/policy";
import deepEqual from "fast-deep-equal";
import { EMPTY_CONFIGURATION } from "../configuration-diff.ts";
import type { Ruleset } from "../rules/ruleset.ts";
import type { RulesetStore } from "../rules/ruleset-store.ts";

const NO_GUESTS: readonly WorkloadSpec[] = [];

/** Tracks each host's container guests, the documents that select the host, and its markers. */
export class Containers {
  readonly #rulesetStore: RulesetStore;
  #documents: Grants = NO_GRANTS;
  #decider = new ProjectDecider(EMPTY_CONFIGURATION);
  /** By host id, the guests as they are registered. */
  readonly #guests = new Map<string, Map<string, WorkloadSpec>>();
  readonly #grants = new Map<string, Grants>();
  /** The name of each host's ruleset of markers, and the number of hosts with each name. */
  readonly #markers = new Map<string, string>();
  readonly #users = new Map<string, number>();
  #touched = new Set<string>();
  #isAllTouched = false;

  constructor(rulesetStore: RulesetStore) {
    this.#rulesetStore = rulesetStore;
  }

  /** Call after a change of the inventory or of the Containers documents. */
  configure(configuration: Configuration): void {
    const documents = sortedContainers(configuration);
    this.#isAllTouched ||= documents.length + this.#documents.length > 0;
    this.#documents = documents;
    this.#decider = new ProjectDecider(configuration);
  }

  /** Notes that a workload was registered, changed or removed. */
  register(former: WorkloadSpec | undefined, spec: WorkloadSpec | undefined): void {
    if (former?.container !== undefined) {
      const { id, host = "" } = former;
      const guests = this.#guests.get(host);
      if (guests?.delete(id) && guests.size === 0) this.#guests.delete(host);
    }
    if (spec?.container !== undefined) {
      const { id, host = "" } = spec;
      this.#guests.set(host, (this.#guests.get(host) ?? new Map()).set(id, spec));
    }
  }

  /** Notes that a workload's labels or mode may have changed. */
  touch(spec: WorkloadSpec | undefined): void {
    if (spec === undefined) return;
    if (spec.container !== undefined) this.#touched.add(spec.host ?? "");
    const isInUse = this.#documents.length + this.#guests.size + this.#markers.size > 0;
    if (isInUse && mayHostContainers(spec)) this.#touched.add(spec.id);
  }

  /** True once after a change of the configuration that may affect every host. */
  takeAllTouched(): boolean {
    const isAllTouched = this.#isAllTouched;
    this.#isAllTouched = false;
    return isAllTouched;
  }

  /** Returns the ids of the hosts to review. They need not be registered. */
  takeTouched(): ReadonlySet<string> {
    const touched = this.#touched;
    this.#touched = new Set();
    return touched;
  }

  guestsOf(host: string): readonly WorkloadSpec[] {
    const guests = this.#guests.get(host);
    return guests === undefined ? NO_GUESTS : [...guests.values()];
  }

  grantsOf({ container, host = "" }: WorkloadSpec): Grants {
    const grants = container && this.#grants.get(host);
    return grants?.filter(({ project }) => project === container?.project) ?? NO_GRANTS;
  }

  /** Takes a host's effective labels, if it can run containers. True if its grants have changed. */
  updateGrants(host: string, labels: WorkloadSpec["labels"] | undefined): boolean {
    const former = this.#grants.get(host) ?? NO_GRANTS;
    const grants = labels === undefined ? NO_GRANTS : grantsOnHost(this.#documents, labels);
    if (grants.length === 0) this.#grants.delete(host);
    else this.#grants.set(host, grants);
    return !deepEqual(former, grants);
  }

  /** Takes the projects of which a host has an enforced guest. True if its markers have changed. */
  updateMarkers(host: string, enforced: ReadonlySet<string>): boolean {
    const projects = this.#decider.decide(host, this.#grants.get(host) ?? NO_GRANTS, enforced);
    const ruleset = projects.size > 0 ? projectsRuleset(projects) : undefined;
    const former = this.#markers.get(host);
    if (former === ruleset?.name) return false;
    if (former !== undefined && this.#count(former, -1) === 0) this.#rulesetStore.remove(former);
    if (ruleset !== undefined && this.#count(ruleset.name, 1) === 1)
      this.#rulesetStore.put(ruleset);
    if (ruleset === undefined) this.#markers.delete(host);
    else this.#markers.set(host, ruleset.name);
    return true;
  }

  /** Returns the ruleset with a workload's markers, if it has any. */
  markersOf(id: string): Ruleset | undefined {
    const name = this.#markers.get(id);
    return name === undefined ? undefined : this.#rulesetStore.find(name);
  }

  #count(name: string, step: 1 | -1): number {
    const count = (this.#users.get(name) ?? 0) + step;
    if (count === 0) this.#users.delete(name);
    else this.#users.set(name, count);
    return count;
  }
}
