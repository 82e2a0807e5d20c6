import { Protocol } from "@ringwall/wire";
import { expect, it } from "vitest";
import { rulesetCompiler } from "../ruleset-compiler.ts";
import { findVoidAllows } from "./empty-lists.ts";

const EMPTY = [
  { protocol: "tcp", ports: [] },
  { protocol: "icmp", types: [] },
];
const ruleset = (name, action, rule) => ({
  name,
  tier: "admin",
  scope: {},
  rules: [{ action, peers: [{ cidr: "10.0.0.0/8" }], ...rule }],
});
const configuration = (...rulesets) => ({
  rulesets,
  services: [{ name: "none", entries: EMPTY }],
  addressGroups: [],
});
const trafficOf = (action, rule) => {
  const spec = ruleset("r", action, rule);
  return rulesetCompiler(configuration(spec))
    .compile(spec)
    .map(({ protocol, ports }) => [protocol, ports]);
};

it.each([{ entries: EMPTY }, { services: ["none"] }])(
  "%j allows nothing, but denies and passes everything",
  (rule) => {
    expect(trafficOf("allow", rule)).toEqual([]);
    for (const action of ["deny", "pass"])
      expect(trafficOf(action, rule)).toEqual([
        [Protocol.TCP, []],
        [Protocol.ICMP, []],
      ]);
  },
);

it("keeps the other entries of an allow rule", () => {
  const entries = [...EMPTY, { protocol: "tcp", ports: ["80"] }, { protocol: "udp" }];
  expect(trafficOf("allow", { entries })).toEqual([
    [Protocol.TCP, [{ start: 80, end: 80 }]],
    [Protocol.UDP, []],
  ]);
});

it("names only the documents whose meaning has changed", () => {
  const unchanged = [
    ruleset("deny", "deny", { entries: EMPTY, services: ["none"] }),
    ruleset("off", "allow", { entries: EMPTY, enabled: false }),
  ];
  expect(findVoidAllows(configuration(...unchanged))).toEqual({ rulesets: [], services: [] });
  const allows = [
    ruleset("own", "allow", { entries: EMPTY }),
    ruleset("user", "allow", { services: ["none"] }),
  ];
  expect(findVoidAllows(configuration(...allows))).toEqual({
    rulesets: ["own"],
    services: ["none"],
  });
});
