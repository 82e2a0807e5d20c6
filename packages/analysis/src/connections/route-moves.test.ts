import type { Configuration, SplitSpec, WorkloadSpec } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { routeMoves } from "./route-moves.ts";

const PAY = "shop/payments";

const host = (id: string, service: string, metadata: Record<string, string>): WorkloadSpec => ({
  id,
  labels: {},
  addresses: [],
  rows: [{ service, port: 1, ports: [1], portClasses: {}, weight: 1, metadata }],
  outbounds: service === PAY ? [] : [PAY],
  presence: "live",
  enforced: false,
});

const ESTATE = [
  host("cart-1", "shop/cart", {}),
  host("web-1", "shop/web", {}),
  host("pay-1", PAY, { version: "v1" }),
  host("pay-2", PAY, { version: "v2" }),
];

const tree = (...split: readonly (readonly [string, number])[]): Configuration => ({
  rulesets: [],
  services: [],
  addressGroups: [],
  inventory: [],
  routes: [
    {
      name: "canary",
      sources: [{ service: "shop/cart" }],
      destinations: [{ service: PAY }],
      split: split.map(
        ([version, weight]): SplitSpec => ({ weight, tags: { service: PAY, version } }),
      ),
    },
  ],
});

describe("routeMoves", () => {
  it("reports the affected callers and their traffic shares before and after", () => {
    expect(routeMoves(tree(["v1", 1]), tree(["v1", 9], ["v2", 1]), ESTATE)).toEqual([
      {
        service: PAY,
        callers: ["cart-1"],
        before: [{ tags: { version: "v1" }, share: 1 }],
        after: [
          { tags: { version: "v1" }, share: 0.9 },
          { tags: { version: "v2" }, share: 0.1 },
        ],
      },
    ]);
    expect(routeMoves(tree(["v1", 9], ["v2", 1]), tree(["v1", 90], ["v2", 10]), ESTATE)).toEqual(
      [],
    );
  });

  it("reports a zero share for a canary version without endpoints", () => {
    const [move] = routeMoves(tree(["v1", 1]), tree(["v1", 9], ["v3", 1]), ESTATE);
    expect(move?.after).toEqual([
      { tags: { version: "v1" }, share: 1 },
      { tags: { version: "v3" }, share: 0 },
    ]);
  });
});
