import { expect, it } from "vitest";
import { shareRows } from "./service.ts";

it("compares a followed route's backend with the calls to its own port", () => {
  const rows = shareRows([
    { name: "a", dialled: "tcp/80", declared: 0.9999, connections: 30 },
    { name: "b", dialled: "tcp/80", declared: 0.0001, connections: 10 },
    { name: "c", dialled: "udp/53", declared: 1, connections: 960 },
    { name: "d", dialled: "udp/54", declared: 1, connections: 0 },
  ]);
  expect(rows.map(({ declared, observed }) => [declared.percent, observed?.percent])).toEqual([
    ["99.99 %", "75 %"],
    ["0.01 %", "25 %"],
    ["100 %", "100 %"],
    ["100 %", undefined],
  ]);
});
