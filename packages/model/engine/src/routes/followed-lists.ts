import type { Audience, FollowedRoutes } from "@ringwall/routes";
import type { CallerView } from "./decision.ts";
import type { RouteDecisions } from "./decisions.ts";
import type { RouteList } from "./route-lists.ts";

/**
 * Caches the list of followed routes for each audience, site and zone, so that the work for a caller does not
 * grow with the cluster's routes. The cache holds no reference: the callers' own lists keep its lists alive.
 */
export class FollowedLists {
  readonly #decisions: RouteDecisions;
  readonly #lists = new Map<string, RouteList>();

  constructor(decisions: RouteDecisions) {
    this.#decisions = decisions;
  }

  /** Takes a reference to a list. `routes` must be the same object since the last `clear`. */
  hold(routes: FollowedRoutes, audience: Audience, caller: CallerView): RouteList {
    const decisions = this.#decisions;
    const key = `${caller.site} ${JSON.stringify(caller.place.zone)} ${audience.key}`;
    const known = this.#lists.get(key);
    if (known !== undefined && decisions.lists.has(known)) {
      decisions.lists.keep(known);
      return known;
    }
    const list = decisions.lists.hold(
      Array.from(routes.select(audience), ([service, route]) =>
        decisions.hold(service, { route, split: route.split }, caller),
      ),
    );
    this.#lists.set(key, list);
    return list;
  }

  /** Forgets the lists that were freed. */
  sweep(): void {
    for (const [key, list] of this.#lists)
      if (!this.#decisions.lists.has(list)) this.#lists.delete(key);
  }

  clear(): void {
    this.#lists.clear();
  }
}
