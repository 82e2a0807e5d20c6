import type { ObservedFlow } from "@ringwall/analysis";
import { expect, it } from "vitest";
import { peerMatcher } from "../filter/flow-filter.ts";

it.each(["10.0.0.5-10.0.0.20", "10.0.0.16/255.255.255.252"])(
  "the peer %s filters flows",
  (text) => {
    const matches = (cidr: string) =>
      peerMatcher(text, [])({ source: { cidr, party: { workload: "" } } } as ObservedFlow);
    expect(["10.0.0.4/32", "10.0.0.17/32", "10.0.0.21/32"].map(matches)).toEqual([
      false,
      true,
      false,
    ]);
  },
);

it("a wildcard mask in an argument is a usage error", () => {
  expect(() => peerMatcher("10.0.0.0/0.0.0.255", [])).toThrow(
    expect.objectContaining({ code: "usage" }),
  );
});
