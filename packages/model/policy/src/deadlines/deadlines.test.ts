import { describe, expect, it } from "vitest";
import { admitTree, documentPath, expiresProblem, readTree, workloadSpec } from "../index.ts";
import { deadlineOf } from "./deadline.ts";

function read(expires: string) {
  const text = `kind: Ruleset\nname: a\nscope: role=db\nrules:\n  - peers: [10.0.0.1]\n    ports: [22]\n    expires: ${expires}\n`;
  const tree = readTree([{ layer: "core", path: "policy/ruleset/a/ruleset.yaml", text }]);
  return { findings: admitTree(tree), rule: tree.configuration.rulesets[0]?.rules?.[0] };
}

describe("expires", () => {
  it.each([
    "2027-03-01T17:00Z",
    "2027-03-01T17:00:00.999Z",
    "2027-03-01T18:00:00+01:00",
    "2027-03-01 17:00:00+00:00",
    "2027-03-01 12:00:00 -0500",
    "2027-03-01 17:00 UTC",
    '"2027-03-01t17:00:00z"',
  ])("takes %s", (text) => {
    const { findings, rule } = read(text);
    expect([findings, deadlineOf(rule)]).toEqual([[], Date.UTC(2027, 2, 1, 17) / 1000]);
  });

  it.each([
    ["2h", /is a duration, .*; write a time with a zone/],
    ["2027-03-01T17:00", /has no time zone; write expires: 2027-03-01T17:00:00Z for UTC/],
    ["2027-03-01", /has no time zone; write expires: 2027-03-01T00:00:00Z/],
    ["2027-02-30T17:00Z", /is not a time/],
    ["1804000000", /is not a time/],
    ["9999-12-31T23:59Z", /omit expires for a rule that never ends/],
    ["", /must be text, but is empty/],
  ])("refuses %j, with its line", (text, message) => {
    expect(read(text).findings).toMatchObject([
      { line: 7, message: expect.stringMatching(message) },
    ]);
  });

  it("takes a time that has passed, so that time alone never breaks a tree", () => {
    expect(read("2020-01-01T00:00Z").findings).toEqual([]);
  });

  it("converts a duration for a reader that knows the time", () => {
    expect(expiresProblem("2h", Date.UTC(2027, 2, 1, 15))).toMatch(
      /write expires: 2027-03-01T17:00:00Z$/,
    );
  });
});

it.each([
  ["grant.0000000a", []],
  ["renamed", [{ rule: "grant" }]],
])("only a grant may select a workload by its id: %s", (name, expected) => {
  const rule = "{ peers: [10.0.0.1], ports: [22], expires: 2030-01-01T00:00Z }";
  const text = `{ kind: Ruleset, name: ${name}, scope: ringwall/workload=db-1, rules: [${rule}] }`;
  const path = `policy/ruleset/${name}/ruleset.yaml`;
  expect(admitTree(readTree([{ layer: "core", path, text }]))).toMatchObject(expected);
});

it("a workload cannot report the label by which a grant selects another", () => {
  const labels = { "ringwall/workload": "db-1", role: "web" };
  const lists = { addresses: [], localAddresses: [], outbounds: [], rows: [], clusterPorts: [] };
  const record = { id: "web-1", labels, host: "", attributes: {}, ...lists };
  expect(workloadSpec(record).labels).toEqual({ role: "web" });
});

it.each([
  ["Inventory", "workload: web-1"],
  ["Inventory", "selector: role=web"],
  ["Containers", "project: shop, hosts: role=web"],
])("no %s with %s can give others the grants of a workload", (kind, target) => {
  const text = `{ kind: ${kind}, name: a, ${target}, labels: { ringwall/workload: db-1 } }`;
  const tree = readTree([{ layer: "core", path: documentPath(kind, "a"), text }]);
  expect(admitTree(tree)).toMatchObject([{ rule: "grant" }]);
});
