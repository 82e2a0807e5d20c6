import { sourceRank } from "./dataplane-matches.ts";
import { compareRoutes, type Dataplane, DEFAULT_MESH, type Route, routeTitle } from "./model.ts";
import { combineRank, compareRank, type Rank } from "./rank.ts";
import { destinationRank } from "./route-index.ts";

/**
 * Why a route won or lost.
 * - `selected`: the route won
 * - `less-specific`: it has a lower rank than the winner
 * - `later-name`: it has the same rank, but sorts later by namespace and name
 * - `authored-first`: it is a followed route, and an authored route matches
 * - `no-source`: no source matches the dataplane
 * - `no-destination`: no destination matches the service
 * - `other-mesh`: it belongs to a different mesh
 */
export type RouteOutcome =
  | "selected"
  | "less-specific"
  | "later-name"
  | "authored-first"
  | "no-source"
  | "no-destination"
  | "other-mesh";

/** One route and why it won or lost. */
export interface RouteVerdict {
  readonly route: Route;
  readonly outcome: RouteOutcome;
  /** Combined rank; absent if the route does not match. */
  readonly rank?: Rank;
  /** The outcome as one human-readable sentence. */
  readonly reason: string;
}

/** Explains which route was selected for one outbound service. */
export interface RouteExplanation {
  readonly service: string;
  /** The route that won; absent if the implicit route is in force. */
  readonly selected?: Route;
  /**
   * Every route: the winner, then the other matches by descending rank and ascending name, then
   * routes that do not match, then routes of other meshes.
   */
  readonly verdicts: readonly RouteVerdict[];
}

const ORDER: Readonly<Record<RouteOutcome, number>> = {
  selected: 0,
  "less-specific": 0,
  "later-name": 0,
  "authored-first": 0,
  "no-source": 1,
  "no-destination": 2,
  "other-mesh": 3,
};

/**
 * Explains the route selection for one outbound service: returns every route with its rank and why
 * it lost. Always agrees with `select`, and for a pod with `FollowedRoutes`. It scans all routes, so use it for single queries only.
 */
export function explainRoute(
  dataplane: Omit<Dataplane, "outbounds">,
  service: string,
  routes: Iterable<Route>,
): RouteExplanation {
  const evaluated = [...routes].map((route) => evaluateRoute(dataplane, service, route));
  const matching = evaluated.filter(hasRank).sort(byRank);
  const winner = matching[0];
  const verdicts = evaluated.map((each) =>
    winner !== undefined && hasRank(each) ? compare(each, winner) : each,
  );
  verdicts.sort(verdictOrder);
  return winner === undefined
    ? { service, verdicts }
    : { service, selected: winner.route, verdicts };
}

type Ranked = RouteVerdict & { readonly rank: Rank };

function hasRank(verdict: RouteVerdict): verdict is Ranked {
  return verdict.rank !== undefined;
}

function evaluateRoute(
  dataplane: Omit<Dataplane, "outbounds">,
  service: string,
  route: Route,
): RouteVerdict {
  const mesh = route.mesh ?? DEFAULT_MESH;
  const own = dataplane.mesh ?? DEFAULT_MESH;
  if (mesh !== own) {
    const reason = `it belongs to mesh ${mesh}, the dataplane to ${own}`;
    return { route, outcome: "other-mesh", reason };
  }
  const destination = destinationRank(route.destinations, service);
  if (destination === undefined) {
    const reason = `no destination selector matches service ${service}`;
    return { route, outcome: "no-destination", reason };
  }
  if (route.followed && !dataplane.isPod)
    return { route, outcome: "no-source", reason: "it applies only to pods on the pod network" };
  const source = sourceRank(route.sources, dataplane.inbounds);
  if (source === undefined) {
    const reason = "no source selector fully matches the caller";
    return { route, outcome: "no-source", reason };
  }
  const rank = combineRank(source, destination);
  return { route, outcome: "selected", rank, reason: `most specific: ${rankText(rank)}` };
}

function compare(verdict: Ranked, winner: Ranked): RouteVerdict {
  if (verdict.route === winner.route) return verdict;
  const name = routeTitle(winner.route);
  if (verdict.route.followed && !winner.route.followed) {
    const reason = `the TrafficRoute ${name} matches, and comes before the cluster's routes`;
    return { ...verdict, outcome: "authored-first", reason };
  }
  if (compareRank(verdict.rank, winner.rank) === 0) {
    const reason = `as specific as ${name}, which comes first by namespace and name`;
    return { ...verdict, outcome: "later-name", reason };
  }
  const reason = `${rankText(verdict.rank)}, less specific than ${rankText(winner.rank)} of ${name}`;
  return { ...verdict, outcome: "less-specific", reason };
}

function byRank(a: Ranked, b: Ranked): number {
  const authoredFirst = Number(a.route.followed === true) - Number(b.route.followed === true);
  return authoredFirst || compareRank(b.rank, a.rank) || compareRoutes(a.route, b.route);
}

function verdictOrder(a: RouteVerdict, b: RouteVerdict): number {
  if (hasRank(a) && hasRank(b)) return byRank(a, b);
  return ORDER[a.outcome] - ORDER[b.outcome] || compareRoutes(a.route, b.route);
}

function rankText({ exact, wildcard }: Rank): string {
  const total = exact + wildcard;
  return `${total} ${total === 1 ? "tag" : "tags"} (${exact} exact, ${wildcard} wildcard)`;
}
