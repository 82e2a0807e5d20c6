import { ClusterPolicyIndexSchema, readMessage } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { Configuration } from "../model.ts";
import { withClusterPolicies } from "./merge.ts";
import { followedRoute, routePages, withEditedRoutes } from "./routes.ts";

const AUTHORED = { name: "a", sources: [], destinations: [], split: [] };
const BASE: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [AUTHORED],
  inventory: [],
};
const NONE = {
  index: readMessage(ClusterPolicyIndexSchema, new Uint8Array()),
  rulesets: new Map(),
};

function share(dialled: string, service: string, weight = 1) {
  return { weight, tags: { service }, port: { dialled, backend: 80, object: "TCPRoute x/y" } };
}

const PRODUCER = followedRoute("pay", "pay/api", [
  share("tcp/80", "pay/v1"),
  share("tcp/81", "pay/v1"),
]);
const CONSUMER = followedRoute("shop", "pay/api", [share("tcp/80", "shop/mock")]);
const STORED = withEditedRoutes(NONE, [PRODUCER, CONSUMER]);

describe("followed routes in withClusterPolicies", () => {
  it("need no document, and a consumer route gets the producer's other ports", () => {
    const { routes } = withClusterPolicies(BASE, STORED);
    const split = [share("tcp/80", "shop/mock"), share("tcp/81", "pay/v1")];
    expect(routes).toHaveLength(3);
    expect(routes).toEqual(expect.arrayContaining([AUTHORED, PRODUCER, { ...CONSUMER, split }]));
  });

  it("replace those of an earlier merge, and stay the same objects", () => {
    const merged = withClusterPolicies(BASE, STORED);
    const again = withClusterPolicies(merged, STORED);
    expect(again.routes.map((route) => merged.routes.indexOf(route))).toEqual([0, 1, 2]);
    expect(withClusterPolicies(merged, NONE)).toEqual(BASE);
    expect(withClusterPolicies(BASE, NONE)).toBe(BASE);
  });

  it("are all left out if a page is missing or damaged", () => {
    const [digest = ""] = STORED.rulesets.keys();
    const damaged = new Map(STORED.rulesets).set(digest, { digest, text: "[]" });
    const missing = new Map([...STORED.rulesets].slice(1));
    for (const rulesets of [damaged, missing])
      expect(withClusterPolicies(BASE, { ...STORED, rulesets })).toBe(BASE);
  });
});

describe("routePages", () => {
  const routeOf = (at: number, weight = 1) =>
    followedRoute("n", `n/s${at}`, Array(250).fill(share("tcp/80", "n/v1", weight)));
  const routes = Array.from({ length: 300 }, (_, at) => routeOf(at));

  it("bounds the size of a page, and rewrites one page for a new weight", () => {
    const pages = routePages(routes);
    expect(Math.max(...pages.map(({ text }) => text.length))).toBeLessThan(160 * 1024);
    expect(pages.flatMap(({ text }) => JSON.parse(text))).toHaveLength(routes.length);
    const known = new Set(pages.map(({ digest }) => digest));
    const changed = routePages(routes.with(7, routeOf(7, 2)).toReversed());
    expect(changed.filter(({ digest }) => !known.has(digest))).toHaveLength(1);
  });
});
