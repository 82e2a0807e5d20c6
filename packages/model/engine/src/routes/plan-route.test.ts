import type { Configuration, TrafficRouteSpec, WorkloadSpec } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { renderPolicies } from "../testing/render-policies.ts";

const STATES = {
  healthy: {},
  stopped: { silence: "stopped" },
  silent: { silence: "silent" },
  stale: { presence: "stale" },
  failing: { passing: [] },
  "silent and failing": { silence: "silent", passing: [] },
  "stopped and failing": { silence: "stopped", passing: [] },
  "expired and failing": { presence: "expired", mayReturn: true, passing: [] },
  expired: { presence: "expired", mayReturn: true },
  revoked: { presence: "expired" },
  draining: { presence: "draining" },
} as const;
type State = keyof typeof STATES;

const NONE: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};
const ROW = {
  service: "shop/api",
  port: 80,
  ports: [80],
  portClasses: { 80: 1 },
  weight: 1,
  metadata: {},
};
const BASE = {
  labels: {},
  addresses: [],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: false,
} as const;

function routeTo(servers: readonly Partial<WorkloadSpec>[], routes: TrafficRouteSpec[] = []) {
  const specs = servers.map((more, at) => ({
    ...BASE,
    id: `s${at}`,
    addresses: [`10.0.0.${at}`],
    rows: [ROW],
    ...more,
  }));
  const caller = { ...BASE, id: "web", labels: { role: "web" }, outbounds: ["shop/api"] };
  return renderPolicies({ ...NONE, routes }, [caller, ...specs]).get("web")?.outboundRoutes[0];
}

it.each<[State[], State[]]>([
  [["healthy", "silent"], ["healthy"]],
  [["healthy", "stopped", "failing", "expired"], ["healthy"]],
  [
    ["healthy", "silent", "stale"],
    ["healthy", "silent", "stale"],
  ],
  [["healthy", "silent", "silent", "failing"], ["healthy"]],
  [["healthy", "failing", "failing"], ["healthy"]],
  [["healthy", "expired", "expired"], ["healthy"]],
  [["stopped", "failing", "failing", "expired"], ["stopped"]],
  [
    ["failing", "expired", "draining", "revoked"],
    ["failing", "expired"],
  ],
  [["draining", "revoked"], []],
])("of %j, a route uses %j", (states, used) => {
  const endpoints = routeTo(states.map((state) => STATES[state]))?.splits[0]?.endpoints ?? [];
  expect(endpoints.map((text) => states[Number(/(\d+):/.exec(text)?.[1])])).toEqual(used);
});

it("keeps a restarting agent's host if it alone has IPv6, and not a dead one", () => {
  const dual = { addresses: ["10.0.0.1", "fd00::1"] };
  expect(routeTo([{}, { ...dual, ...STATES.stopped }])?.splits[0]?.endpoints).toEqual([
    "tcp/10.0.0.0:80@80",
    "tcp/[fd00::1]:80@80",
  ]);
  expect(routeTo([{}, { ...dual, ...STATES.silent }])?.virtualAddressV6).toBe("");
});

it("renders equal weights as one split, and unequal ones as a split for each", () => {
  const weighing = (...weights: number[]) =>
    routeTo(weights.map((weight) => ({ rows: [{ ...ROW, weight }] })))?.splits.map(
      ({ key, weight }) => [key, weight],
    );
  expect(weighing(7, 7)).toEqual([["service=shop/api", 100]]);
  expect(weighing(100, 100, 800)).toEqual([
    ["service=shop/api#tcp/80/ipv4/100", 2e8],
    ["service=shop/api#tcp/80/ipv4/800", 8e8],
  ]);
});

const TAGS = { service: "shop/api" };

/** Returns a route whose first zone has the weight, and whose other zones are its fallbacks. */
function zoned(zones: string, options: Partial<TrafficRouteSpec> = {}): TrafficRouteSpec[] {
  const split = [...zones].map((zone, at) => ({
    tags: { ...TAGS, zone },
    ...(at === 0 ? { weight: 1 } : { weight: 0, fallback: true }),
  }));
  return [{ name: "r", sources: [{ role: "web" }], destinations: [TAGS], split, ...options }];
}

const inZone = (zone: string, more: Partial<WorkloadSpec> = {}) => ({ labels: { zone }, ...more });
const endpointsOf = (route: ReturnType<typeof routeTo>) =>
  route?.splits.flatMap(({ endpoints }) => endpoints) ?? [];
const serversOf = (route: ReturnType<typeof routeTo>) =>
  endpointsOf(route).map((text) => Number(/(\d+):/.exec(text)?.[1]));

describe("a route with fallbacks", () => {
  it.each<[State[], number[], number[]]>([
    [["healthy", "healthy", "healthy"], [0], [0]],
    [["failing", "healthy", "healthy"], [1], [1]],
    [["draining", "failing", "healthy"], [2], [2]],
    [["stopped", "healthy", "healthy"], [0], [0]],
    [["silent", "healthy", "healthy"], [1], [1]],
    [["silent", "silent", "healthy"], [0], [0]],
    [["healthy", "silent", "silent"], [0], [0]],
    [["failing", "silent", "failing"], [1], [1]],
    [["draining", "failing", "failing"], [1], []],
    [["expired", "failing", "failing"], [0], []],
    [["silent and failing", "expired and failing", "stopped and failing"], [0], []],
  ])("of the levels %j uses %j, and with refuseFailing %j", (states, used, refusing) => {
    // The order of the fallbacks is not that of their keys.
    const servers = states.map((state, at) => inZone("cba"[at] ?? "", STATES[state]));
    expect(serversOf(routeTo(servers, zoned("cba")))).toEqual(used);
    expect(serversOf(routeTo(servers, zoned("cba", { refuseFailing: true })))).toEqual(refusing);
  });

  it("chooses the level for each port", () => {
    const rows = [{ ...ROW, ports: [80, 81], portClasses: { 80: 1, 81: 1 } }];
    expect(endpointsOf(routeTo([inZone("a"), inZone("b", { rows })], zoned("ab")))).toEqual([
      "tcp/10.0.0.0:80@80",
      "tcp/10.0.0.1:81@81",
    ]);
  });
});

describe("the address families of a route that fails over", () => {
  const REFUSING = zoned("a", { refuseFailing: true });
  const familiesOf = (...args: Parameters<typeof routeTo>) => {
    const route = routeTo(...args);
    return [route?.virtualAddressV4 && 4, route?.virtualAddressV6 && 6].filter(Boolean);
  };

  it.each([
    [
      ["10.0.0.1", "fd00::1"],
      ["10.0.0.2", "fd00::2"],
      [4, 6],
    ],
    [["10.0.0.1", "fd00::1"], ["10.0.0.2"], [4]],
    [["fd00::1"], ["fd00::2"], [6]],
  ])("with a primary at %j and a standby at %j stay %j", (first, second, families) => {
    for (const [routes, zone] of [
      [REFUSING, "a"],
      [zoned("ab"), "b"],
    ] as const) {
      for (const primary of [first, [], second]) {
        const at = (addresses: string[]) => ({ addresses, passing: primary });
        const servers = [inZone("a", at(first)), inZone(zone, at(second))];
        expect(familiesOf(servers, routes)).toEqual(families);
      }
    }
  });

  it("leave out one in which the primary's check fails", () => {
    const server = inZone("a", { addresses: ["10.0.0.1", "fd00::1"], passing: ["10.0.0.1"] });
    expect(familiesOf([server], REFUSING)).toEqual([4]);
  });
});

it("with resetConnections, a route sets the flag and does not change when an agent restarts", () => {
  const routes = zoned("a", { resetConnections: true });
  const route = routeTo([inZone("a"), inZone("a")], routes);
  expect(route?.resetConnections).toBe(true);
  expect(routeTo([inZone("a"), inZone("a", STATES.stopped)], routes)).toEqual(route);
});

describe("a route to a primary", () => {
  const DATABASE = { refuseFailing: true, resetConnections: true };
  const SINGLE = { ...DATABASE, singleEndpoint: true };
  const FLAPPING = { check: { isFlapping: true, beganMs: 20 } } as const;
  const DOUBTED = { check: { isDoubted: true } } as const;
  const PROMOTED = { check: { beganMs: 20 } };
  const DEMOTED = { passing: [], check: { beganMs: 20, endedMs: 30 } };
  const unheard = (silence: "stopped" | "silent", unheardMs = 10) => ({
    silence,
    check: { unheardMs },
  });

  it.each<[string, Partial<WorkloadSpec>[], number[], number[]]>([
    ["flaps, and is the only one", [FLAPPING, STATES.failing], [0], [0]],
    ["flaps beside a silent one", [FLAPPING, unheard("silent", 30)], [0], [0]],
    ["flaps beside another", [FLAPPING, {}], [1], []],
    ["has a rival", [{}, PROMOTED], [0, 1], []],
    ["has a rival whose agent restarts", [unheard("stopped", 30), PROMOTED], [0, 1], []],
    ["has just denied its role", [DOUBTED, PROMOTED], [0, 1], [1]],
    ["is in doubt, and the only one", [DOUBTED, STATES.failing], [0], [0]],
    ["is silent beside a standby", [unheard("silent"), STATES.failing], [0], [0]],
    ["is silent beside an earlier primary", [unheard("silent", 40), DEMOTED], [0], [0]],
    ["is silent, and its successor fails", [unheard("silent"), DEMOTED], [], []],
    ["is silent, and its rival fails", [unheard("silent", 25), DEMOTED], [], []],
    [
      "is silent, and its successor drains",
      [unheard("silent"), { ...PROMOTED, ...STATES.draining }],
      [],
      [],
    ],
    [
      "is silent, as is its successor",
      [unheard("silent"), { silence: "silent", check: { beganMs: 20, unheardMs: 30 } }],
      [1],
      [1],
    ],
    ["is one of two that are silent", [unheard("silent"), unheard("silent"), PROMOTED], [2], [2]],
    ["is stopped, and has a successor", [unheard("stopped"), PROMOTED], [1], [1]],
    ["is stopped, and its successor flaps", [unheard("stopped"), FLAPPING], [1], [1]],
    ["is stopped while another fails", [unheard("stopped", 25), DEMOTED], [0], [0]],
    ["is stopped, and one of several", [unheard("stopped"), {}, PROMOTED], [0, 1, 2], []],
    [
      "is stopped for longer than a lease",
      [{ ...unheard("stopped"), presence: "stale" }, {}],
      [0, 1],
      [],
    ],
    [
      "is back, but not confirmed",
      [{ check: { silence: "silent", unheardMs: 10 } }, DEMOTED],
      [],
      [],
    ],
  ])("that %s", (_, states, used, single) => {
    const servers = states.map((state) => inZone("a", state));
    expect(serversOf(routeTo(servers, zoned("a", DATABASE)))).toEqual(used);
    expect(serversOf(routeTo(servers, zoned("a", SINGLE)))).toEqual(single);
  });

  it("that is replaced still serves as a last resort without refuseFailing", () => {
    const servers = [inZone("a", unheard("silent")), inZone("a", DEMOTED)];
    expect(serversOf(routeTo(servers, zoned("a", { resetConnections: true })))).toEqual([0]);
  });
});
