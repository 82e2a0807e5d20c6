import { expect, it } from "vitest";
import { callerInbounds } from "./callers.ts";
import { explainRoute } from "./explain-route.ts";
import { FollowedRoutes } from "./followed-routes.ts";
import type { Route } from "./model.ts";
import { select } from "./select.ts";
import { effectiveSplits } from "./splits.ts";
import type { Tags } from "./tags.ts";

const SERVICE = "pay/payments";
const port = { dialled: "tcp/80", backend: 8080, object: "TCPRoute pay/canary" };
const followed = (name: string, namespace: string): Route => ({
  name,
  followed: true,
  clusterIP: true,
  sources: [{ namespace }],
  destinations: [{ service: SERVICE }],
  split: [{ weight: 1, tags: { service: SERVICE }, port }],
});
const ROUTES: readonly Route[] = [
  followed("a:producer", "*"),
  followed("z:consumer", "shop"),
  { name: "authored", sources: [{ audited: "*" }], destinations: [{}], split: [] },
];
const inboundsOf = (labels: Tags) => callerInbounds(labels, []);

it.each([
  [{ namespace: "other" }, "a:producer"],
  [{ namespace: "shop" }, "z:consumer"],
  [{ namespace: "shop", audited: "yes" }, "authored"],
])("ranks authored, consumer and producer routes in that order for %j", (labels, winner) => {
  const routes = new FollowedRoutes(ROUTES);
  const inbounds = inboundsOf(labels);
  expect(explainRoute({ inbounds, isPod: true }, SERVICE, ROUTES).selected?.name).toBe(winner);
  const selected = routes.select(routes.audienceOf(inbounds)).get(SERVICE);
  expect(selected?.name ?? "authored").toBe(winner);
});

it("gives no followed route to a caller that is no pod", () => {
  const caller = { inbounds: inboundsOf({ namespace: "shop" }), outbounds: [SERVICE] };
  expect(select(caller, ROUTES).get(SERVICE)?.route).toBeUndefined();
  expect(explainRoute(caller, SERVICE, ROUTES).selected).toBeUndefined();
});

it("puts pods that differ only in labels that no source names into one audience", () => {
  const routes = new FollowedRoutes(ROUTES);
  const keyOf = (labels: Tags) => routes.audienceOf(inboundsOf(labels)).key;
  expect(keyOf({ namespace: "a", app: "x" })).toBe(keyOf({ namespace: "b", app: "y" }));
  expect(keyOf({ namespace: "a" })).not.toBe(keyOf({ namespace: "shop" }));
});

it("keeps ports and invalid references apart, and refuses a port whose weights are all 0", () => {
  const tags = { service: SERVICE };
  const splits = effectiveSplits([
    { weight: 1, tags, port },
    { weight: 2, tags, port },
    { weight: 4, tags, port: { ...port, invalid: "not permitted" } },
    { weight: 0, tags, port: { ...port, dialled: "udp/53" } },
  ]);
  expect(splits.map((each) => [each.key, each.weight, each.port?.invalid])).toEqual([
    ["tcp/80 pay/payments:8080", 3, undefined],
    ["tcp/80 pay/payments:8080 invalid", 4, "not permitted"],
    ["udp/53 no backend", 1, "all weights are 0"],
  ]);
});
