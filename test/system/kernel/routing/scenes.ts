/** Random states of two services that share their hosts. */
import type { SeededRandom } from "@ringwall/testkit";

/** Each service has ports of its own. Its primary port is one of `tcp`. */
export const PORTS = {
  "shop/api": { tcp: [8080, 9090], udp: 5353 },
  "shop/db": { tcp: [5432, 6432], udp: 5454 },
} as const;
export const SERVICES = ["shop/api", "shop/db"] as const;
/** No server listens here, so a check of this port fails. */
export const CLOSED_PORT = 7070;

export type Service = (typeof SERVICES)[number];
export type Tags = Readonly<Record<string, string>>;

/** One service on one server. */
export interface Endpoint {
  readonly name: string;
  readonly service: Service;
  readonly tags: Tags;
  readonly weight: number;
  /** Its primary TCP port. */
  readonly port: number;
  /** True if it also serves tcp/80 and udp/53, through mappings. */
  readonly isMapped: boolean;
  /** The port that its check probes, if it has one. It answers calls also while that fails. */
  readonly checkPort: number | undefined;
}

export interface Route {
  readonly service: Service;
  readonly weighted: readonly { readonly weight: number; readonly tags: Tags }[];
  readonly fallbacks: readonly Tags[];
  readonly refuseFailing: boolean;
  readonly resetConnections: boolean;
}

/** A silent server has lost its agent, and still answers. A drain without a service is of the whole host. */
export type Event =
  | { readonly kind: "silence"; readonly name: string }
  | { readonly kind: "drain"; readonly name: string; readonly service?: Service };

export interface Scene {
  readonly endpoints: readonly Endpoint[];
  /** The servers that have an IPv6 address. */
  readonly withV6: readonly string[];
  readonly routes: readonly Route[];
  /** They happen in this order, while connections are open. */
  readonly events: readonly Event[];
}

export function drawScene(
  random: SeededRandom,
  hosts: readonly string[],
  guests: readonly string[],
): Scene {
  const names = [...hosts, ...guests];
  // Most scenes are calm, and some are bad enough for the panic rule.
  const [silent, dual] = [random.pick([0.1, 0.15, 0.4]), random.pick([0.6, 1])];
  const endpoints = SERVICES.flatMap((service) => {
    const failing = random.pick([0.1, 0.3, 0.8]);
    // A few servers list the database without describing it.
    return names
      .filter(() => service === "shop/api" || random.happens(0.9))
      .map((name) => drawEndpoint(random, name, service, failing));
  });
  // Only a host can be drained.
  const drains = hosts
    .filter(() => random.happens(0.35))
    .map((name): Event => {
      const service = random.pick([...SERVICES, ...SERVICES, undefined]);
      return { kind: "drain", name, ...(service && { service }) };
    });
  const silences = names
    .filter(() => random.happens(silent))
    .map((name): Event => ({ kind: "silence", name }));
  return {
    endpoints,
    withV6: names.filter(() => random.happens(dual)),
    routes: SERVICES.map((service) => drawRoute(random, service)),
    events: [...drains, ...silences],
  };
}

/** Returns the scene as it is after its first `count` events. */
export function after(scene: Scene, count: number): Scene {
  return { ...scene, events: scene.events.slice(0, count) };
}

function drawEndpoint(
  random: SeededRandom,
  name: string,
  service: Service,
  failing: number,
): Endpoint {
  const [usual, other] = PORTS[service].tcp;
  const port = random.pick([usual, usual, other]);
  return {
    name,
    service,
    tags: { version: random.pick(["v1", "v1", "v2", "v2", "v3"]), zone: random.pick(["a", "b"]) },
    weight: random.happens(0.1) ? 0 : random.pick([100, 100, 300, 900]),
    port,
    isMapped: random.happens(0.85),
    checkPort: random.happens(failing) ? CLOSED_PORT : random.pick([port, other, undefined]),
  };
}

function drawRoute(random: SeededRandom, service: Service): Route {
  const canary = [
    { weight: random.pick([1, 50, 90]), tags: { version: "v1" } },
    { weight: random.pick([10, 50]), tags: { version: "v2" } },
    ...(random.happens(0.6) ? [{ weight: 25, tags: { version: "v3" } }] : []),
  ];
  // A narrow first level often has no healthy endpoint. Levels may share some endpoints, but not all.
  const isCanary = random.happens(0.5);
  const fallbacks: Tags[] = [{ zone: "a", ...(!isCanary && { version: "v2" }) }, { zone: "b" }, {}];
  return {
    service,
    weighted: isCanary ? canary : [{ weight: 100, tags: { version: "v1", zone: "a" } }],
    fallbacks: fallbacks.filter(() => random.happens(isCanary ? 0.2 : 0.7)),
    refuseFailing: random.happens(0.5),
    resetConnections: random.happens(0.5),
  };
}
