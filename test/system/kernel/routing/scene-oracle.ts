/** Where the calls of a scene should go by the guide. It uses no product code. */
import {
  after,
  CLOSED_PORT,
  type Endpoint,
  PORTS,
  type Route,
  type Scene,
  SERVICES,
  type Tags,
} from "./scenes.ts";

/** The port on which the test keeps connections open. */
export const HELD_PORT = 80;

type State = "weight-zero" | "draining" | "failing" | "silent" | "healthy";

const USABLE: readonly State[] = ["healthy", "silent", "failing"];

interface Split {
  readonly weight: number;
  readonly members: readonly Endpoint[];
}

export function stateOf({ events }: Scene, { name, service, weight, checkPort }: Endpoint): State {
  const own = events.filter((event) => event.name === name);
  if (weight === 0) return "weight-zero";
  if (own.some((event) => event.kind === "drain" && (event.service ?? service) === service))
    return "draining";
  if (checkPort === CLOSED_PORT) return "failing";
  return own.some(({ kind }) => kind === "silence") ? "silent" : "healthy";
}

/** Returns the ports that the test dials. The last is one of the other service, so it must be refused. */
export function dialledPorts({ service }: Route): (readonly ["tcp" | "udp", number])[] {
  const services = [service, ...SERVICES.filter((other) => other !== service)];
  const own = services.map((each) => ["tcp", PORTS[each].tcp[0]] as const);
  return [["tcp", HELD_PORT], ["udp", 53], ...own];
}

/** Returns each server's share of the calls to a port such as `tcp/80`. Empty if they are refused. */
export function expectedShares(
  scene: Scene,
  route: Route,
  port: string,
  family: 4 | 6,
): Map<string, number> {
  const shares = new Map<string, number>();
  const splits = family === 4 || offersV6(scene, route) ? splitsInUse(scene, route, port) : [];
  for (const split of splits) {
    const members = split.members.filter(({ name }) => family === 4 || scene.withV6.includes(name));
    for (const { name, weight } of members)
      shares.set(name, ((split.weight / sum(splits)) * weight) / sum(members));
  }
  return shares;
}

/** True if the route resets the open connections to a server, because it uses it on no TCP port. */
export function isReset(scene: Scene, route: Route, name: string): boolean {
  const isUsedOn = (port: number) => expectedShares(scene, route, `tcp/${port}`, 4).has(name);
  return route.resetConnections && ![HELD_PORT, ...PORTS[route.service].tcp].some(isUsedOn);
}

/** Says for each feature whether the test would notice in this scene that Ringwall ignored it. */
export function featuresAtStake(scene: Scene): Record<string, boolean> {
  const matters = (change: Partial<Scene>) => outcome({ ...scene, ...change }) !== outcome(scene);
  const inRoutes = (change: Partial<Route>) =>
    matters({ routes: scene.routes.map((route) => ({ ...route, ...change })) });
  /** Gives all services of a server the same value. */
  const isOwn = (key: keyof Endpoint) =>
    matters({
      endpoints: scene.endpoints.map((endpoint) => {
        const first = scene.endpoints.find(({ name }) => name === endpoint.name) ?? endpoint;
        return { ...endpoint, [key]: first[key] };
      }),
    });
  const losesEndpoint = (route: Route) =>
    [...expectedShares(after(scene, 0), route, `tcp/${HELD_PORT}`, 4)].some(
      ([name, share]) => share > 0.25 && isReset(scene, { ...route, resetConnections: true }, name),
    );
  const losing = scene.routes.filter(losesEndpoint);
  return {
    "own ports": isOwn("port"),
    "own weights": isOwn("weight"),
    "own tags": isOwn("tags"),
    "own checks": isOwn("checkPort"),
    "own drains": matters({ events: scene.events.map(({ kind, name }) => ({ kind, name })) }),
    silence: matters({ events: scene.events.filter(({ kind }) => kind !== "silence") }),
    fallbacks: inRoutes({ fallbacks: [] }),
    refuseFailing: inRoutes({ refuseFailing: false }),
    resetConnections: losing.some(({ resetConnections }) => resetConnections),
    "kept connections": losing.some(({ resetConnections }) => !resetConnections),
  };
}

function outcome(scene: Scene): string {
  const shares = scene.routes.flatMap((route) =>
    dialledPorts(route).map((port) => [...expectedShares(scene, route, port.join("/"), 4)]),
  );
  return JSON.stringify(shares);
}

/** Chooses the level and its endpoints for one port. */
function splitsInUse(scene: Scene, route: Route, port: string): readonly Split[] {
  const count = (...states: State[]) =>
    new Set(membersOf(levelsOf(scene, route, port, states).flat())).size;
  const isMostlySilent = count("silent") > count(...USABLE) / 2;
  const preferences: State[][] = [isMostlySilent ? ["healthy", "silent"] : ["healthy"], ["silent"]];
  if (!route.refuseFailing) preferences.push(["failing"]);
  const levels = preferences.flatMap((states) => levelsOf(scene, route, port, states));
  return levels.find(({ length }) => length > 0) ?? [];
}

/** Returns each level's splits that have endpoints in these states on the port. */
function levelsOf(scene: Scene, route: Route, port: string, states: readonly State[]): Split[][] {
  const serving = scene.endpoints.filter(
    (endpoint) =>
      endpoint.service === route.service &&
      portsOf(endpoint).includes(port) &&
      states.includes(stateOf(scene, endpoint)),
  );
  const having = (tags: Tags) =>
    serving.filter((each) => Object.keys(tags).every((key) => each.tags[key] === tags[key]));
  return [route.weighted, ...route.fallbacks.map((tags) => [{ weight: 1, tags }])].map((level) =>
    level
      .map(({ weight, tags }) => ({ weight, members: having(tags) }))
      .filter(({ members }) => members.length > 0),
  );
}

/** IPv6 must reach every split in use. In a route that fails over, it must reach all that it could use. */
function offersV6(scene: Scene, route: Route): boolean {
  const hasV6 = ({ name }: Endpoint) => scene.withV6.includes(name);
  const failsOver = route.refuseFailing || route.fallbacks.length > 0;
  return [...new Set(scene.endpoints.flatMap(portsOf))].every((port) =>
    failsOver
      ? membersOf(levelsOf(scene, route, port, USABLE).flat()).every(hasV6)
      : splitsInUse(scene, route, port).every(({ members }) => members.some(hasV6)),
  );
}

function membersOf(splits: readonly Split[]): Endpoint[] {
  return splits.flatMap(({ members }) => members);
}

function portsOf({ port, isMapped }: Endpoint): string[] {
  return [`tcp/${port}`, ...(isMapped ? [`tcp/${HELD_PORT}`, "udp/53"] : [])];
}

function sum(weighted: readonly { readonly weight: number }[]): number {
  return weighted.reduce((total, { weight }) => total + weight, 0);
}
