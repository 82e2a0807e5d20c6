import { sourceRank } from "./dataplane-matches.ts";
import { compareRoutes, type Dataplane, type Inbound, type Route, type Split } from "./model.ts";
import { combineRank, compareRank, type Rank } from "./rank.ts";
import { RouteIndex } from "./route-index.ts";
import { SERVICE_TAG } from "./tags.ts";

/** Weight of the implicit route's only split. */
export const IMPLICIT_WEIGHT = 100;

/** The route selected for one outbound service. */
export interface Selection {
  /** The winning route; absent if the implicit route applies. */
  readonly route?: Route;
  /** Splits as authored, or the service itself with weight 100. */
  readonly split: readonly Split[];
}

/**
 * Selects the route for each outbound service of a dataplane. A route is a candidate if it is in
 * the same mesh and has a matching source and destination. The highest combined rank wins, using
 * each route's best matching source. Ties are broken by namespace, then name, in byte order. If no
 * route matches, the implicit route applies: one split to the service itself, with weight 100.
 *
 * Outbounds keep their order, and duplicates share one result. The result does not depend on the
 * order of routes, sources, destinations or inbounds. Pass a RouteIndex when querying many
 * dataplanes. Followed routes are ignored: `FollowedRoutes` selects those.
 */
export function select(
  dataplane: Dataplane,
  routes: RouteIndex | Iterable<Route>,
): Map<string, Selection> {
  const index = routes instanceof RouteIndex ? routes : new RouteIndex(routes);
  const sources = new SourceRanks(dataplane.inbounds);
  const selected = new Map<string, Selection>();
  for (const service of dataplane.outbounds) {
    if (selected.has(service)) continue;
    const route = mostSpecific(index, dataplane.mesh, service, sources);
    selected.set(service, route === undefined ? implicit(service) : { route, split: route.split });
  }
  return selected;
}

/** Returns the followed route that wins for a pod. Undefined if an authored route matches, or none. */
export function selectFollowed(
  inbounds: readonly Inbound[],
  service: string,
  index: RouteIndex,
): Route | undefined {
  const sources = new SourceRanks(inbounds);
  if (mostSpecific(index, undefined, service, sources) !== undefined) return undefined;
  return mostSpecific(index, undefined, service, sources, true);
}

/** Returns the default selection for a service that no route matches. */
export function implicit(service: string): Selection {
  return { split: [{ weight: IMPLICIT_WEIGHT, tags: { [SERVICE_TAG]: service } }] };
}

function mostSpecific(
  index: RouteIndex,
  mesh: string | undefined,
  service: string,
  sources: SourceRanks,
  followed?: true,
): Route | undefined {
  let best: { readonly route: Route; readonly rank: Rank } | undefined;
  for (const list of index.candidates(mesh, service)) {
    for (const { route, destination, bound } of list) {
      if (best !== undefined && compareRank(bound, best.rank) < 0) break;
      const source = route.followed === followed ? sources.of(route) : undefined;
      if (source === undefined) continue;
      const rank = combineRank(source, destination);
      const order = best === undefined ? 1 : compareRank(rank, best.rank);
      if (
        best === undefined ||
        order > 0 ||
        (order === 0 && compareRoutes(route, best.route) < 0)
      ) {
        best = { route, rank };
      }
    }
  }
  return best?.route;
}

/** Memoizes each route's source rank for one dataplane, across its outbounds. */
class SourceRanks {
  readonly #inbounds: readonly Inbound[];
  readonly #known = new Map<Route, Rank | undefined>();

  constructor(inbounds: readonly Inbound[]) {
    this.#inbounds = inbounds;
  }

  of(route: Route): Rank | undefined {
    if (this.#known.has(route)) return this.#known.get(route);
    const found = sourceRank(route.sources, this.#inbounds);
    this.#known.set(route, found);
    return found;
  }
}
