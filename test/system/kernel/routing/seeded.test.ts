import { endpointState } from "@ringwall/policy";
import { eventually, SeededRandom } from "@ringwall/testkit";
import { Silence } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, onTestFailed } from "vitest";
import { ANSWER_MS } from "../../../support/kernel/calls.ts";
import type { Annotations } from "../../../support/kernel/route-annotations.ts";
import {
  BASE_DOCUMENTS,
  deviations,
  RINGWALL,
  RouteFleet,
  serviceCall,
} from "../../../support/kernel/route-fleet.ts";
import type { RouteGuest } from "../../../support/kernel/route-guest.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { SEED } from "../../../support/seed.ts";
import { kernelSuite } from "../kernel-suite.ts";
import {
  dialledPorts,
  expectedShares,
  featuresAtStake,
  HELD_PORT,
  isReset,
  stateOf,
} from "./scene-oracle.ts";
import {
  after,
  drawScene,
  type Endpoint,
  type Event,
  PORTS,
  type Route,
  type Scene,
  SERVICES,
} from "./scenes.ts";

/** Together they put every feature at stake. The first is quick, because no server falls silent in it. */
const FIXED_SEEDS = [2937, 312] as const;
const FIRST_SEED = Number(process.env.RINGWALL_SEED ?? FIXED_SEEDS[0]);
const FURTHER_SEEDS = [
  FIXED_SEEDS[1],
  ...Array.from({ length: 28 }, (_, at) => Number(process.env.RINGWALL_SEED ?? SEED) + at + 1),
];
const HOSTS = ["api-1", "api-2", "api-3"];
/** Each has a host of its own, so that it can be silent alone. */
const GUESTS = ["api-4", "api-5"];
const CALLS = 500;
/** Open connections of each caller to each service. */
const HELD = 12;

interface HeldConnection {
  readonly caller: RouteHost | RouteGuest;
  readonly route: Route;
  readonly key: string;
  readonly server: string;
}

const sceneOf = (seed: number) => drawScene(new SeededRandom(seed), HOSTS, GUESTS);

function annotationsOf(endpoint: Endpoint): Annotations {
  const { service, tags, weight, port, isMapped, checkPort } = endpoint;
  const metadata = Object.keys(tags).map((key) => [
    `metadata.endpoint.aether.io/${key}`,
    tags[key],
  ]);
  const mappings = `${HELD_PORT}:${port},53:${PORTS[service].udp}/udp`;
  const check = checkPort === port ? "tcp" : `tcp:${checkPort}`;
  return {
    "endpoint.aether.io/port": String(port),
    "endpoint.aether.io/weight": String(weight),
    "endpoint.ringwall.io/service-ports": isMapped ? mappings : "",
    ...(checkPort !== undefined && { "endpoint.ringwall.io/check": check }),
    ...Object.fromEntries(metadata),
  };
}

function documentOf({ service, weighted, fallbacks, ...options }: Route): string {
  return JSON.stringify({
    kind: "TrafficRoute",
    namespace: "shop",
    name: service.split("/")[1],
    sources: [{ service: "shop/web" }],
    destinations: [{ service }],
    ...options,
    split: [
      ...weighted.map(({ weight, tags }) => ({ weight, tags: { service, ...tags } })),
      ...fallbacks.map((tags) => ({ fallback: true, tags: { service, ...tags } })),
    ],
  });
}

it("the fixed seeds put every feature of routes at stake", () => {
  const [first = {}, second = {}] = FIXED_SEEDS.map(sceneOf).map(featuresAtStake);
  expect(Object.keys(first).filter((feature) => !first[feature] && !second[feature])).toEqual([]);
});

kernelSuite("random services, routes, weights, ports, families and failures", () => {
  let fleet: RouteFleet;
  let web: RouteHost;
  let callers: readonly (RouteHost | RouteGuest)[];
  const hosts = new Map<string, RouteHost>();
  const guests = new Map<string, RouteGuest>();
  /** The command that drained each host. */
  const drains = new Map<string, string>();

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    web = await fleet.add("web", { service: "shop/web", hasV6: true, hasGuests: true });
    const service = SERVICES.join();
    const ports = Object.values(PORTS).flatMap(({ tcp, udp }) => [
      ...tcp.map((port) => ({ protocol: "tcp", port }) as const),
      { protocol: "udp", port: udp } as const,
    ]);
    for (const name of HOSTS)
      hosts.set(name, await fleet.add(name, { service, ports, hasV6: true }));
    for (const name of GUESTS)
      hosts.set(name, await fleet.add(`hv-${name}`, { hasV6: true, hasGuests: true }));
    for (const [name, host] of [...hosts].slice(HOSTS.length)) {
      const options = { role: "api", service, ports, isBridged: guests.size === 0 };
      guests.set(name, await fleet.addGuest(host, name, options));
    }
    callers = [web, await fleet.addGuest(web, "web-vm", { role: "web", service: "shop/web" })];
    // The kernel would answer only a few of a guest's refused datagrams each second.
    await web.sh(
      "echo 0 | tee /proc/sys/net/ipv4/icmp_ratemask; echo | tee /proc/sys/net/ipv6/icmp/ratemask",
    );
    await fleet.ringwall("apply -f -", BASE_DOCUMENTS.replace("[shop/api]", `[${service}]`));
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  /** Describes a server's services, and undoes the events of the last scene. */
  async function arrange({ endpoints, withV6 }: Scene, name: string, host: RouteHost) {
    const own = endpoints.filter((endpoint) => endpoint.name === name);
    const described = Object.fromEntries(own.map((each) => [each.service, annotationsOf(each)]));
    const [guest, hasV6, drain] = [guests.get(name), withV6.includes(name), drains.get(name)];
    if (guest === undefined) {
      const address = `${host.host.addresses[1]} dev eth0`;
      await host.sh(
        hasV6 ? `ip address replace ${address} nodad` : `ip address del ${address} || :`,
      );
    }
    await (guest ? guest.annotate(described, hasV6) : host.annotate(described));
    if (drains.delete(name)) await host.sh(`${drain} --undo`);
    if (!host.isAgentRunning) host.startAgent();
  }

  async function cause(event: Event): Promise<void> {
    const host = hosts.get(event.name);
    if (event.kind === "silence") return host?.stopAgent("crash");
    const drain = `${RINGWALL} agent drain ${event.service ?? ""}`;
    drains.set(event.name, drain);
    await host?.sh(drain);
  }

  /** Waits until the registry has the state of each endpoint at each address, and the callers follow. */
  async function untilKnown(scene: Scene): Promise<void> {
    const unknown = async () => {
      const { records, workloads } = await fleet.snapshot();
      return scene.endpoints.flatMap((endpoint) => {
        const { name, service, weight } = endpoint;
        const spec = workloads.find(({ workload }) => workload.id === name)?.workload;
        const row = spec?.rows.find((each) => each.service === service);
        const states = spec && row ? spec.addresses.map((at) => endpointState(spec, row, at)) : [];
        const isSilent = scene.events.some((each) => each.kind === "silence" && each.name === name);
        const isKnown =
          states.length === (scene.withV6.includes(name) ? 2 : 1) &&
          (weight === 0 || states.every((state) => state === stateOf(scene, endpoint))) &&
          records.get(name)?.silence === (isSilent ? Silence.SILENT : undefined);
        return isKnown ? [] : `${service} on ${name} is ${states}`;
      });
    };
    await eventually("the endpoints' states", unknown, ({ length }) => length === 0, DEADLINE_MS);
    await fleet.settle();
  }

  function hold(scene: Scene): Promise<HeldConnection[]> {
    const open = (caller: RouteHost | RouteGuest, route: Route) =>
      Array.from({ length: HELD }, async (_, at) => {
        const key = `${route.service} ${at}`;
        const call = serviceCall(route.service, HELD_PORT);
        return { caller, route, key, server: await caller.peer.hold(key, call, ANSWER_MS) };
      });
    const served = scene.routes.filter(
      (route) => expectedShares(scene, route, `tcp/${HELD_PORT}`, 4).size > 0,
    );
    return Promise.all(served.flatMap((route) => callers.flatMap((caller) => open(caller, route))));
  }

  /** Checks which connections were reset, and returns the others. */
  async function checkHeld(scene: Scene, held: readonly HeldConnection[]) {
    const isDue = ({ route, server }: HeldConnection) => isReset(scene, route, server);
    const check = async (connection: HeldConnection) => {
      const { caller, key, server } = connection;
      const what = `${caller.name}: ${key} to ${server} in ${JSON.stringify(scene)}`;
      const outcome = await caller.peer.echo(key, ANSWER_MS);
      expect(outcome, what).toBe(isDue(connection) ? "refused" : "open");
    };
    await Promise.all(held.map(check));
    return held.filter((connection) => !isDue(connection));
  }

  async function checkShares(scene: Scene, route: Route, caller: RouteHost | RouteGuest) {
    const explained = await fleet.explain(caller, route.service);
    for (const [protocol, port] of dialledPorts(route)) {
      for (const family of [4, 6] as const) {
        const dialled = `${route.service} ${protocol}/${port} over IPv${family}`;
        const what = `${caller.name}: ${dialled} in ${JSON.stringify(scene)}`;
        const call = serviceCall(route.service, port, protocol, family);
        const expected = expectedShares(scene, route, `${protocol}/${port}`, family);
        const close = [...expected].map(([name, share]) => [name, expect.closeTo(share, 6)]);
        expect(explained(call), what).toEqual(Object.fromEntries(close));
        const answers = expected.size === 0 ? { refused: 1 } : Object.fromEntries(expected);
        const calls = expected.size > 1 ? CALLS : 20;
        const counts = await caller.peer.spread(call, calls, 32, ANSWER_MS);
        expect(deviations(counts, answers), what).toEqual([]);
      }
    }
  }

  async function checkScene(seed: number): Promise<void> {
    onTestFailed(() => void process.stdout.write(`routes: RINGWALL_SEED=${seed}\n`));
    const scene = sceneOf(seed);
    await Promise.all(Array.from(hosts, ([name, host]) => arrange(scene, name, host)));
    await fleet.settle();
    await untilKnown(after(scene, 0));
    // Commit last. Checks that fail one by one can lead back to an earlier route, as the events below can.
    await fleet.ringwall("apply -f -", scene.routes.map(documentOf).join("\n---\n"));
    await fleet.settle();
    let held = await hold(after(scene, 0));
    // Each event must arrive before the next. Two of them can lead back to an earlier route, so that the
    // callers would seem to have converged while the route between them is still on its way.
    for (const [at, event] of scene.events.entries()) {
      await cause(event);
      await untilKnown(after(scene, at + 1));
      held = await checkHeld(after(scene, at + 1), held);
    }
    // A reused source port would otherwise keep the endpoint of an earlier scene.
    await web.sh("conntrack -D -p udp 2>&1 || :");
    for (const route of scene.routes)
      for (const caller of callers) await checkShares(scene, route, caller);
  }

  it(
    "real calls, explain route and the oracle agree on the first seed",
    () => checkScene(FIRST_SEED),
    240_000,
  );

  it.each(FURTHER_SEEDS)(
    "real calls, explain route and the oracle agree on further seed %$",
    checkScene,
    240_000,
  );
});
