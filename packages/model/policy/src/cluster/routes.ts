/** The routes that are translated from a cluster's Gateway API routes, as they are stored and merged. */
import { hash } from "node:crypto";
import { routeName, SERVICE_TAG, serviceOf, WILDCARD } from "@ringwall/routes";
import { type FollowedRoutes, memoize } from "@ringwall/wire";
import type { Configuration, RouteSpec } from "../model.ts";
import { NAMESPACE_LABEL } from "./labels.ts";
import {
  isIntact,
  type StoredClusterPolicies,
  type StoredRuleset,
  storedText,
} from "./stored-rulesets.ts";

const PAGES = 32;

/** A page ends after the route that takes it past this size. The budgets bound the size of a route. */
const PAGE_CHARACTERS = 128 * 1024;

/** Null for a damaged page. The digest shows that a text is one that `routePages` made. */
const decode = memoize((page: StoredRuleset): readonly RouteSpec[] | null =>
  isIntact(page) ? JSON.parse(page.text) : null,
);

/** A pod has one route for each Service, so a consumer route takes the producer's other ports. */
const combine = memoize((producer: RouteSpec) =>
  memoize((consumer: RouteSpec): RouteSpec => {
    const own = new Set(consumer.split.map(({ port }) => port?.dialled));
    const others = producer.split.filter(({ port }) => !own.has(port?.dialled));
    return { ...consumer, split: [...consumer.split, ...others] };
  }),
);

/**
 * Creates the route that the objects in `namespace` define for a Service. It is a producer route, for
 * all pods, if the Service is in that namespace. Otherwise it is a consumer route, for that namespace's pods.
 */
export function followedRoute(
  namespace: string,
  service: string,
  split: RouteSpec["split"],
): RouteSpec {
  const [home, name] = service.split("/");
  const isProducer = home === namespace;
  return {
    namespace,
    name: isProducer ? `service:${name}` : `service:${name}.${home}`,
    sources: [{ [NAMESPACE_LABEL]: isProducer ? WILDCARD : namespace }],
    destinations: [{ [SERVICE_TAG]: service }],
    split,
    clusterIP: true,
    followed: true,
  };
}

/** Divides followed routes into pages by their names, so that a change rewrites only one. */
export function routePages(routes: readonly RouteSpec[]): StoredRuleset[] {
  const sorted = routes.toSorted((a, b) => (routeName(a) < routeName(b) ? -1 : 1));
  const pageOf = (route: RouteSpec) =>
    Number.parseInt(hash("sha256", routeName(route), "hex").slice(0, 2), 16) % PAGES;
  return [...Map.groupBy(sorted, pageOf).values()].flatMap((own) => {
    let end = 0;
    const partOf = (text: string) => {
      end += text.length;
      return Math.floor((end - text.length) / PAGE_CHARACTERS);
    };
    const texts = own.map((route) => JSON.stringify(route));
    return Array.from(Map.groupBy(texts, partOf).values(), (part) =>
      storedText(`[${part.join()}]`),
    );
  });
}

/** Returns the records as they would be with these followed routes. */
export function withEditedRoutes(
  { index, rulesets }: StoredClusterPolicies,
  routes: readonly RouteSpec[],
): StoredClusterPolicies {
  if (index === undefined) return { index, rulesets };
  const pages = new Map(routePages(routes).map((page) => [page.digest, page]));
  const followedRoutes: FollowedRoutes = {
    $typeName: "ringwall.v1.FollowedRoutes",
    digests: [...pages.keys()],
    unavailable: "",
    accepted: 0,
    problems: [],
    problemCount: 0,
  };
  return { index: { ...index, followedRoutes }, rulesets: new Map([...rulesets, ...pages]) };
}

/**
 * Returns the followed routes as they are stored. Returns none if a page is missing or damaged, which
 * leaves the calls to kube-proxy: a producer route without its consumer routes would misroute them.
 */
export function readFollowedRoutes({ index, rulesets }: StoredClusterPolicies): RouteSpec[] {
  const pages = (index?.followedRoutes?.digests ?? []).map((digest) => {
    const page = rulesets.get(digest);
    return page === undefined ? null : decode(page);
  });
  return pages.every((page) => page !== null) ? pages.flat() : [];
}

/** Replaces the followed routes of a configuration. Returns it as it is if it has none, and gets none. */
export function withFollowedRoutes(
  configuration: Configuration,
  stored: StoredClusterPolicies,
): Configuration {
  const followed = readFollowedRoutes(stored);
  if (followed.length === 0 && !configuration.routes.some((route) => route.followed))
    return configuration;
  const parentOf = ({ destinations: [tags = {}] }: RouteSpec) => serviceOf(tags);
  const producers = new Map(
    followed
      .filter(({ sources }) => sources[0]?.[NAMESPACE_LABEL] === WILDCARD)
      .map((route) => [parentOf(route), route]),
  );
  const combined = followed.map((route) => {
    const producer = producers.get(parentOf(route)) ?? route;
    return producer === route ? route : combine(producer)(route);
  });
  const { routes, clusterServices: _, ...rest } = configuration;
  return { ...rest, routes: [...routes.filter((route) => !route.followed), ...combined] };
}
