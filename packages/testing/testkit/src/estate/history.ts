import type { SourceChange } from "@ringwall/engine";
import {
  type Configuration,
  QUARANTINE_LABEL,
  quarantineRulesets,
  type WorkloadSpec,
} from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import {
  asPod,
  randomClusterRoute,
  randomClusterServices,
  withNodeAgent,
} from "./cluster-forms.ts";
import {
  asContainer,
  CONTAINERS_NAMES,
  forContainers,
  randomContainers,
} from "./container-forms.ts";
import { asLocalGuest } from "./local-forms.ts";
import { ORDERED_FORMS } from "./ordered-forms.ts";
import { SeededRandom } from "./seeded-random.ts";
import {
  GROUP_NAMES,
  type Pool,
  poolOf,
  ROUTE_NAMES,
  RULESET_NAMES,
  randomGroup,
  randomLabels,
  randomRoute,
  randomRow,
  randomRuleset,
  randomService,
  randomUnit,
  randomWorkload,
  SERVICE_NAMES,
  UNIT_NAMES,
} from "./small-estate.ts";

type Lists = { -readonly [List in keyof Configuration]: Configuration[List] };

/** Each quarantine adds rules to every body, and the reference renderer encodes each body from scratch. */
const MAX_QUARANTINES = 8;

const PLAIN_FORMS = { ruleset: randomRuleset, service: randomService, unit: randomUnit };

/** Generates a random change history for a small fleet: workload changes and document edits. */
export class HistoryGenerator {
  readonly #chance: SeededRandom;
  readonly #pool: Pool;
  readonly #forms: typeof PLAIN_FORMS;
  readonly #hasQuarantines: boolean;
  readonly #hasPods: boolean;
  readonly #hasLocal: boolean;
  readonly #hasContainers: boolean;
  readonly #route: typeof randomRoute;
  readonly #workloads = new Map<string, WorkloadSpec>();
  #configuration: Configuration = {
    rulesets: [],
    services: [],
    addressGroups: [],
    routes: [],
    inventory: [],
  };

  /**
   * `workloads` is the maximum number of workloads. With `ordered`, documents also use tiers,
   * outbound rules, every protocol, `except`, selector operators, domains and interfaces. With
   * `quarantines`, workloads are quarantined and released, and have hosts and container bridges.
   * With `pods`, routes take over the ClusterIPs of Services, and match callers by their labels.
   * With `local`, guests have local addresses and published ports.
   * With `containers`, documents admit projects on hosts, and workloads become their guests.
   */
  constructor(
    seed: number,
    {
      workloads = 8,
      ordered = false,
      quarantines = false,
      pods = false,
      local = false,
      containers = false,
    } = {},
  ) {
    this.#hasPods = pods;
    this.#hasContainers = containers;
    this.#hasLocal = local;
    this.#route = pods ? randomClusterRoute : randomRoute;
    this.#hasQuarantines = quarantines;
    const forms = ordered ? ORDERED_FORMS : PLAIN_FORMS;
    this.#forms = containers
      ? { ...forms, unit: (name, chance) => forContainers(forms.unit(name, chance), chance) }
      : forms;
    this.#chance = new SeededRandom(seed);
    this.#pool = poolOf(workloads);
  }

  /** Returns the initial state as one change per workload plus one for the configuration. */
  begin(): SourceChange[] {
    const chance = this.#chance;
    const changes: SourceChange[] = [];
    const { ids } = this.#pool;
    for (const id of chance.shuffled(ids).slice(0, chance.between(2, ids.length))) {
      changes.push(this.#put(randomWorkload(id, this.#pool, chance)));
    }
    this.#configuration = {
      rulesets: chance
        .shuffled(RULESET_NAMES)
        .slice(1)
        .map((name) => this.#forms.ruleset(name, chance)),
      services: chance.some(SERVICE_NAMES, 3).map((name) => this.#forms.service(name, chance)),
      addressGroups: chance.some(GROUP_NAMES, 2).map((name) => randomGroup(name, chance)),
      routes: chance.some(ROUTE_NAMES, 3).map((name) => this.#route(name, chance)),
      ...(this.#hasPods && { clusterServices: randomClusterServices(chance) }),
      ...(this.#hasContainers && {
        containers: CONTAINERS_NAMES.map((name) => randomContainers(name, chance)),
      }),
      inventory: chance.some(UNIT_NAMES, 3).map((name) => this.#forms.unit(name, chance)),
    };
    if (this.#hasQuarantines) this.#configuration = this.#editQuarantine();
    changes.push({ kind: "configuration", configuration: this.#configuration });
    return chance.shuffled(changes);
  }

  /** Returns the next random change. */
  next(): SourceChange {
    const chance = this.#chance;
    if (chance.happens(0.6)) return this.#changeWorkload(chance.pick(this.#pool.ids));
    this.#configuration =
      this.#hasQuarantines && chance.happens(0.6)
        ? this.#editQuarantine()
        : this.#editConfiguration();
    return { kind: "configuration", configuration: this.#configuration };
  }

  /** Releases a quarantined workload, or quarantines one with some of its addresses recorded. */
  #editQuarantine(): Configuration {
    const chance = this.#chance;
    const workload = this.#pickHost();
    const name = `quarantine.${workload}`;
    const isOther = (unit: { name: string }) => unit.name !== name && unit.name !== `${name}.host`;
    const rulesets = this.#configuration.rulesets.filter(isOther);
    const inventory = this.#configuration.inventory.filter(isOther);
    if (inventory.length === this.#configuration.inventory.length || chance.happens(0.3)) {
      const addresses = (this.#workloads.get(workload)?.addresses ?? [])
        .filter(() => chance.happens(0.7))
        .map(normalizeCidr);
      rulesets.push(
        ...quarantineRulesets({ workload, addresses, allowedPrefixes: [], allowedWorkloads: [] }),
      );
      inventory.push({ name, workload, labels: { [QUARANTINE_LABEL]: workload } });
    }
    return { ...this.#configuration, rulesets, inventory };
  }

  #pickHost(): string {
    const [first, ...rest] = this.#pool.ids;
    return this.#chance.pick([first, ...rest.slice(0, MAX_QUARANTINES - 1)]);
  }

  /** Sometimes gives a workload another host, or other bridge addresses. */
  #place(spec: WorkloadSpec): WorkloadSpec {
    const chance = this.#chance;
    return {
      ...spec,
      ...(chance.happens(0.4) && { host: this.#pickHost() }),
      ...(chance.happens(0.4) && {
        bridgeAddresses: spec.addresses.filter(() => chance.happens(0.5)),
      }),
    };
  }

  #put(drawn: WorkloadSpec): SourceChange {
    const spec = this.#hasContainers ? asContainer(drawn, this.#chance) : drawn;
    const own = this.#hasPods ? asPod(spec, this.#chance) : spec;
    const placed = this.#hasQuarantines ? this.#place(own) : own;
    const [first, ...rest] = this.#pool.ids;
    const local = this.#hasLocal
      ? asLocalGuest(placed, [first, ...rest.slice(0, 2)], this.#chance)
      : placed;
    const workload = this.#hasPods ? withNodeAgent(local) : local;
    this.#workloads.set(workload.id, workload);
    return { kind: "workload", workload };
  }

  #changeWorkload(id: string): SourceChange {
    const chance = this.#chance;
    const known = this.#workloads.get(id);
    if (known === undefined) return this.#put(randomWorkload(id, this.#pool, chance));
    const fresh = randomWorkload(id, this.#pool, chance);
    switch (chance.below(8)) {
      case 0:
        this.#workloads.delete(id);
        return { kind: "removal", id };
      case 1:
        return this.#put({ ...known, labels: randomLabels(chance) });
      case 2:
        return this.#put({ ...known, addresses: fresh.addresses });
      case 3:
        return this.#put({
          ...fresh,
          labels: known.labels,
          addresses: known.addresses,
          rows: known.rows,
          outbounds: known.outbounds,
          enforced: known.enforced,
        });
      case 4:
        return this.#put({ ...known, rows: [...known.rows, randomRow(chance)].slice(-3) });
      case 5:
        return this.#put({ ...known, enforced: !known.enforced });
      case 6:
        return this.#put({ ...known, outbounds: fresh.outbounds });
      default:
        return this.#put(fresh);
    }
  }

  #editConfiguration(): Configuration {
    const chance = this.#chance;
    const lists: Lists = { ...this.#configuration };
    if (this.#hasPods && chance.happens(0.3)) {
      return { ...lists, clusterServices: randomClusterServices(chance) };
    }
    if (this.#hasContainers && chance.happens(0.4)) {
      const containers = edited(lists.containers ?? [], CONTAINERS_NAMES, chance, randomContainers);
      return { ...lists, containers };
    }
    switch (chance.below(6)) {
      case 0:
      case 1:
        lists.rulesets = edited(lists.rulesets, RULESET_NAMES, chance, this.#forms.ruleset);
        break;
      case 2:
        lists.services = edited(lists.services, SERVICE_NAMES, chance, this.#forms.service);
        break;
      case 3:
        lists.addressGroups = edited(lists.addressGroups, GROUP_NAMES, chance, randomGroup);
        break;
      case 4:
        lists.routes = edited(lists.routes, ROUTE_NAMES, chance, this.#route);
        break;
      default:
        lists.inventory = edited(lists.inventory, UNIT_NAMES, chance, this.#forms.unit);
    }
    return lists;
  }
}

/** Returns a copy of `units` with one unit written or removed, or with all of them shuffled. */
function edited<T extends { readonly name: string }>(
  units: readonly T[],
  names: readonly [string, ...string[]],
  chance: SeededRandom,
  make: (name: string, chance: SeededRandom) => T,
): readonly T[] {
  const name = chance.pick(names);
  const others = units.filter((unit) => unit.name !== name);
  switch (chance.below(4)) {
    case 0:
      return others;
    case 1:
      return chance.shuffled(units);
    default:
      return [...others, make(name, chance)];
  }
}
