import { compareBytes } from "@ringwall/byte-order";
import { dataplaneMatches } from "./dataplane-matches.ts";
import type { Inbound, Route } from "./model.ts";
import { RouteIndex, servicesReached } from "./route-index.ts";
import { selectFollowed } from "./select.ts";
import { sortedKeys, type Tags, WILDCARD } from "./tags.ts";

/** The pods that match the same sources, and so take the same followed routes. */
export interface Audience {
  /** Equal for equal audiences, also across instances of `FollowedRoutes`. */
  readonly key: string;
  /** The matched sources as inbounds. They match exactly the sources that the pods match. */
  readonly inbounds: readonly Inbound[];
}

/** The key of `FollowedRoutes.#sources` for the sources without an exact tag. */
const INEXACT = "";

/**
 * Selects followed routes for pods. A route in its Service's namespace applies to every pod of a cluster,
 * so the selection is made once for each audience.
 */
export class FollowedRoutes {
  /** Equal for two instances only if they sort all pods into the same audiences. */
  readonly audiencesKey: string;
  /** In byte order. */
  readonly #services: readonly string[];
  readonly #index: RouteIndex;
  /** The sources of the routes to those services: by one of their exact tags, then by their text. */
  readonly #sources = new Map<string, Map<string, Tags>>();

  /** Takes all routes, because authored ones compete with followed ones. */
  constructor(routes: readonly Route[]) {
    const followed = routes.filter((route) => route.followed);
    const services = new Set(followed.flatMap((route) => [...(servicesReached(route) ?? [])]));
    const competing = (services.size === 0 ? [] : routes).filter((route) =>
      [...(servicesReached(route) ?? services)].some((service) => services.has(service)),
    );
    this.#services = [...services].sort(compareBytes);
    this.#index = new RouteIndex(competing);
    for (const tags of competing.flatMap(({ sources }) => sources)) {
      const tag = Object.entries(tags).find(([, value]) => value !== WILDCARD);
      const key = tag?.join("=") ?? INEXACT;
      const alike = this.#sources.get(key) ?? new Map<string, Tags>();
      this.#sources.set(key, alike.set(textOf(tags), tags));
    }
    this.audiencesKey = keyOf([...this.#sources.values()].flatMap((alike) => [...alike.keys()]));
  }

  get isEmpty(): boolean {
    return this.#services.length === 0;
  }

  /** `inbounds` are a pod's `callerInbounds`. */
  audienceOf(inbounds: readonly Inbound[]): Audience {
    const own = inbounds.flatMap(({ tags }) => Object.entries(tags).map((tag) => tag.join("=")));
    const matched = [...new Set([INEXACT, ...own])]
      .flatMap((key) => [...(this.#sources.get(key) ?? [])])
      .filter(([, tags]) => dataplaneMatches(inbounds, tags));
    return {
      key: keyOf(matched.map(([text]) => text)),
      inbounds: matched.map(([, tags]) => ({ tags })),
    };
  }

  /** Returns the followed routes that win for an audience, by their services in byte order. */
  select({ inbounds }: Audience): Map<string, Route> {
    const selected = new Map<string, Route>();
    for (const service of this.#services) {
      const route = selectFollowed(inbounds, service, this.#index);
      if (route !== undefined) selected.set(service, route);
    }
    return selected;
  }
}

/** `tagsText` would be ambiguous for values with commas. */
function textOf(tags: Tags): string {
  return JSON.stringify(sortedKeys(tags).map((key) => [key, tags[key]]));
}

function keyOf(texts: readonly string[]): string {
  return [...new Set(texts)].sort().join();
}
