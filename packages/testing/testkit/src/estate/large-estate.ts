import type {
  Configuration,
  PeerSpec,
  RulesetSpec,
  SelectorSpec,
  TrafficRouteSpec,
  WorkloadSpec,
} from "@ringwall/policy";
import { SeededRandom } from "./seeded-random.ts";

/** A generated fleet: its configuration and workloads. */
export interface Estate {
  readonly configuration: Configuration;
  readonly workloads: readonly WorkloadSpec[];
}

/** Options of `namespacedEstate`. */
export interface NamespacedOptions {
  readonly seed: number;
  readonly namespaces: number;
  readonly workloadsPerNamespace: number;
  /** Each ruleset has one rule. */
  readonly rulesetsPerNamespace: number;
}

/** Generates a fleet of isolated namespaces: each ruleset's scope and peers share a namespace. */
export function namespacedEstate(options: NamespacedOptions): Estate {
  const { seed, namespaces, workloadsPerNamespace, rulesetsPerNamespace } = options;
  const chance = new SeededRandom(seed);
  // Shuffle, so that the workloads of a namespace are not adjacent.
  const order = chance.shuffled(Array.from({ length: namespaces * workloadsPerNamespace }, at));
  const workloads = order.map((index) => {
    const namespace = Math.floor(index / workloadsPerNamespace);
    const app = `app-${(index % workloadsPerNamespace) % rulesetsPerNamespace}`;
    return makeWorkload(index, { ns: `ns-${namespace}`, app, env: envOf(namespace) });
  });
  const rulesets = Array.from({ length: namespaces * rulesetsPerNamespace }, (_, index) => {
    const ns = [`ns-${Math.floor(index / rulesetsPerNamespace)}`];
    const app = index % rulesetsPerNamespace;
    return makeRuleset(index, {
      scope: { ns, app: [`app-${app}`] },
      peers: { ns, app: [`app-${(app + 1) % rulesetsPerNamespace}`] },
      port: chance.between(1, 9_999),
    });
  });
  return { configuration: { ...NOTHING, rulesets }, workloads };
}

/** Options of `selectingEstate`. */
export interface SelectingOptions {
  readonly seed: number;
  readonly workloads: number;
  readonly rulesets: number;
  /** Number of workloads that rulesets can apply to. Default: all. */
  readonly inScope?: number;
}

/** Generates a fleet with a few common and many rare label sets, and two-clause selectors. */
export function selectingEstate(options: SelectingOptions): Estate {
  const { seed, rulesets, inScope = options.workloads } = options;
  const chance = new SeededRandom(seed);
  const apps = Math.max(8, Math.ceil(options.workloads / 50));
  const workloads = Array.from({ length: options.workloads }, (_, index) => {
    const app = chance.skewed(apps);
    return makeWorkload(index, {
      app: `app-${app}`,
      tier: `tier-${app % 5}`,
      team: `team-${app % 97}`,
      env: envOf(chance.below(4)),
      zone: `zone-${chance.below(3)}`,
      ...(index < inScope ? { guarded: "yes" } : {}),
    });
  });
  return {
    configuration: {
      ...NOTHING,
      rulesets: Array.from({ length: rulesets }, (_, index) =>
        makeRuleset(index, {
          scope: { app: [`app-${chance.skewed(apps)}`], guarded: ["yes"] },
          peers: { app: [`app-${chance.below(apps)}`], env: [envOf(chance.below(4))] },
          port: chance.between(1, 9_999),
        }),
      ),
    },
    workloads,
  };
}

/** Options of `crowdedEstate`. */
export interface CrowdedOptions {
  readonly workloads: number;
  /** Each ruleset has one rule. */
  readonly rulesets: number;
  /** Rulesets are assigned to this many groups round-robin. 1 puts all rules on every workload. */
  readonly groups: number;
}

/** Generates a fleet in which every rule allows every workload as a peer. */
export function crowdedEstate({ workloads, rulesets, groups }: CrowdedOptions): Estate {
  return {
    configuration: {
      ...NOTHING,
      rulesets: Array.from({ length: rulesets }, (_, index) =>
        makeRuleset(index, {
          scope: { group: [`group-${index % groups}`] },
          peers: { fleet: ["all"] },
          port: 1 + (index % 9_999),
        }),
      ),
    },
    workloads: Array.from({ length: workloads }, (_, index) =>
      makeWorkload(index, { fleet: "all", group: `group-${index % groups}` }),
    ),
  };
}

/** Options of `changingEstate`. */
export interface ChangingOptions {
  readonly seed: number;
  readonly workloads: number;
  /** Number of workloads that the shared ruleset protects, independent of the fleet's size. */
  readonly shared: number;
}

/** Workloads per application in `changingEstate`, so that one change affects about 20. */
export const WORKLOADS_PER_APP = 20;

/**
 * Generates a fleet for benchmarking changes. Each application has 20 workloads, calls one routed
 * service, and has a ruleset that allows the next application and workloads labelled as its client.
 * One more ruleset lets workloads labelled as monitors reach the `shared` workloads.
 */
export function changingEstate({ seed, workloads, shared }: ChangingOptions): Estate {
  const chance = new SeededRandom(seed);
  const apps = Math.ceil(workloads / WORKLOADS_PER_APP);
  const rulesets = Array.from({ length: apps }, (_, app) =>
    makeRuleset(
      app,
      {
        scope: { app: [`app-${app}`] },
        peers: { app: [`app-${(app + 1) % apps}`] },
        port: chance.between(1, 9_999),
      },
      [{ workloads: { client: [`app-${app}`] } }],
    ),
  );
  rulesets.push(
    makeRuleset(apps, {
      scope: { shared: ["yes"] },
      peers: { role: ["monitor"] },
      port: 9_100,
    }),
  );
  const routes: TrafficRouteSpec[] = Array.from({ length: Math.min(apps, 100) }, (_, app) => ({
    namespace: "shop",
    name: `route-${app}`,
    sources: [{ service: "*" }],
    destinations: [{ service: `shop/service-${app}` }],
    split: [
      { weight: 90, tags: { service: `shop/service-${app}` } },
      { weight: 10, tags: { service: `shop/service-${app}`, track: "canary" } },
    ],
  }));
  return {
    configuration: { ...NOTHING, rulesets, routes },
    workloads: Array.from({ length: workloads }, (_, index) => {
      const app = Math.floor(index / WORKLOADS_PER_APP);
      return {
        ...makeWorkload(index, {
          app: `app-${app}`,
          env: envOf(app),
          ...(index < shared ? { shared: "yes" } : {}),
        }),
        rows: index % WORKLOADS_PER_APP === 0 ? [makeRow(`shop/service-${app}`)] : [],
        outbounds: [`shop/service-${(app + 1) % apps}`],
      };
    }),
  };
}

/** Returns an endpoint row for an HTTP service on port 8080. */
export function makeRow(service: string): WorkloadSpec["rows"][number] {
  return {
    service,
    port: 8_080,
    ports: [8_080],
    portClasses: { 8080: 1 },
    weight: 1_024,
    metadata: {},
  };
}

/** Returns a live workload whose id and address are derived from `index`. */
export function makeWorkload(
  index: number,
  labels: Readonly<Record<string, string>>,
): WorkloadSpec {
  return {
    id: `w-${index}`,
    labels,
    addresses: [addressOf(index)],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: false,
  };
}

/** Returns the address of workload `index`. Addresses are unique for indexes below 2^24. */
export function addressOf(index: number): string {
  return `10.${(index >> 16) & 255}.${(index >> 8) & 255}.${index & 255}`;
}

interface RulesetShape {
  readonly scope: SelectorSpec;
  readonly peers: SelectorSpec;
  readonly port: number;
}

function makeRuleset(
  index: number,
  { scope, peers, port }: RulesetShape,
  more: readonly PeerSpec[] = [],
): RulesetSpec {
  return {
    name: `ruleset-${index}`,
    scope,
    rules: [
      {
        id: `0192f3a0-0000-7000-8000-${index.toString(16).padStart(12, "0")}`,
        peers: [{ workloads: peers }, ...more],
        entries: [{ protocol: "tcp", ports: [String(port)] }],
      },
    ],
  };
}

function envOf(index: number): string {
  return ["prod", "stage", "test", "dev"][index % 4] ?? "dev";
}

function at(_: unknown, index: number): number {
  return index;
}

const NOTHING: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};
