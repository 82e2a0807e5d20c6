import { describe, expect, it } from "vitest";
import { validateHosts } from "./hosts.ts";

type Row = readonly [name: string, addresses?: string[], labels?: Record<string, string>];

function validate(rows: readonly Row[], fullNames = false) {
  const entries = rows.map(([name, addresses = [], labels = {}], index) => ({
    file: "hosts.csv",
    line: index + 1,
    name,
    addresses,
    labels: new Map(Object.entries(labels)),
  }));
  return validateHosts({ entries, findings: [] }, fullNames);
}

describe("validateHosts", () => {
  it.each([
    ["DB-1.Example.com.", false, "db-1"],
    ["DB-1.Example.com.", true, "db-1-example-com"],
    ["10.0.0.1", false, "10-0-0-1"],
  ])("derives the id of %s (full names: %s)", (name, fullNames, id) => {
    expect(validate([[name]], fullNames)).toMatchObject({ hosts: [{ id, name }], findings: [] });
  });

  it("merges the addresses of a host that is repeated with the same labels", () => {
    const { hosts, findings } = validate([
      ["db", ["10.0.0.1"], { role: "db", env: "prod" }],
      ["DB", ["FD00:0::1", "10.0.0.1"], { env: "prod", role: "db" }],
    ]);
    expect(hosts).toMatchObject([{ id: "db", addresses: ["10.0.0.1", "fd00::1"] }]);
    expect(findings).toMatchObject([{ line: 2, rule: "duplicate", warning: true }]);
  });

  it.each<[string, Row]>([
    ["names", ["db.test", [], { env: "prod" }]],
    ["labels", ["db.prod", [], { env: "test" }]],
  ])("imports neither of two entries with one id and different %s", (_what, second) => {
    const { hosts, findings } = validate([["db.prod", [], { env: "prod" }], second, ["web"]]);
    expect(hosts).toMatchObject([{ id: "web" }]);
    expect(findings).toMatchObject([{ line: 2, rule: "duplicate", warning: false }]);
  });

  it.each<[string, Row]>([
    ["no name", [""]],
    ["a space in its name", ["db 1"]],
    ["an invalid address", ["db", ["10.0.0.1", "10.0.0.256"]]],
    ["an invalid label", ["db", [], { role: "a b" }]],
  ])("refuses a host with %s", (_what, row) => {
    expect(validate([row])).toMatchObject({ hosts: [], findings: [{ line: 1, warning: false }] });
  });

  it("drops a loopback address, and warns of one that two hosts share", () => {
    const { hosts, findings } = validate([
      ["a", ["127.0.0.1", "10.0.0.1"]],
      ["b", ["10.0.0.1"]],
    ]);
    expect(hosts.map(({ addresses }) => addresses)).toEqual([["10.0.0.1"], ["10.0.0.1"]]);
    expect(findings).toMatchObject([
      { path: "a", warning: true, message: expect.stringContaining("ignored 127.0.0.1") },
      { path: "b", warning: true, message: "a also has 10.0.0.1" },
    ]);
  });
});
