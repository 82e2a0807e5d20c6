import { Reachability } from "@ringwall/analysis";
import type { Configuration } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { cellPorts } from "./cell-ports.ts";
import { matrixView } from "./matrix-view.ts";

const configuration = {
  rulesets: [
    {
      name: "db",
      scope: { role: ["db"] },
      rules: [
        { name: "sql", peers: [{ workloads: { role: ["web"] } }], entries: [{ protocol: "tcp" }] },
        { name: "desk", peers: [{ addressGroup: "desk" }], entries: [{ protocol: "icmp" }] },
        { name: "probe", peers: [{ cidr: "192.0.2.7/32" }], entries: [{ protocol: "icmp" }] },
      ],
    },
  ],
  services: [],
  addressGroups: [
    { name: "desk", cidrs: ["10.9.0.0/16"] },
    { name: "unused", cidrs: ["10.8.0.0/16"] },
  ],
  routes: [],
  inventory: [],
};

const roles = { "web-1": "web", "web-2": "web", "db-1": "db", "other-1": undefined };
const workloads = Object.entries(roles).map(([id, role], at) => ({
  id,
  labels: role === undefined ? {} : { role },
  addresses: [`10.0.0.${at + 1}`],
  rows: [],
  outbounds: [],
  presence: "live" as const,
  enforced: false,
}));
const filtered = workloads.map(({ id, labels }) => ({ id, labels, mode: "visibility", state: "" }));

const NOTHING = { of: 0, pairs: 0, partly: 0, ports: [] };

function view(
  query: { by?: string; callers?: string; called?: string },
  rules: Configuration = configuration,
) {
  const reach = new Reachability(rules, workloads);
  const asked = { by: "role", callers: "", called: "", ...query };
  return matrixView(reach, rules, filtered, asked);
}

describe("matrixView", () => {
  it("lists workload groups first, then the address groups and prefixes that rules name", () => {
    const { rows, columns } = view({});
    expect(columns.map(({ key }) => key)).toEqual(["db", "web", "(without)"]);
    expect(rows.map(({ key }) => key)).toEqual([
      "db",
      "web",
      "(without)",
      "group:desk",
      "192.0.2.7/32",
    ]);
  });

  it("treats constructor as an ordinary label key", () => {
    expect(view({ by: "constructor" }).columns.map(({ key }) => key)).toEqual(["(without)"]);
  });

  it("marks a cell as partial when only part of a network is allowed", () => {
    const sql = { entries: [{ protocol: "tcp", ports: ["5432"] }] };
    const ping = { entries: [{ protocol: "icmp" }] };
    const rules = [
      { name: "all", peers: [{ cidr: "0.0.0.0/0" }], ...sql },
      { name: "desk", peers: [{ addressGroup: "desk" }], ...ping },
    ];
    const [db] = configuration.rulesets;
    if (db === undefined) throw new Error("no ruleset");
    const into = (scope: string, own: typeof rules) => ({
      ...db,
      name: scope,
      scope: { role: [scope] },
      rules: own,
    });
    const { rows, columns, cells } = view(
      { by: "role" },
      { ...configuration, rulesets: [into("db", rules), into("web", rules.slice(1))] },
    );
    const everywhere = cells[rows.findIndex(({ key }) => key === "0.0.0.0/0")];
    const cellOf = (role: string) => everywhere?.[columns.findIndex(({ key }) => key === role)];
    expect(cellOf("db")).toMatchObject({ pairs: 1, partly: 0 });
    expect(cellPorts(cellOf("db") ?? NOTHING)).toBe("5432/tcp; for some: icmp");
    expect(cellOf("web")).toMatchObject({ pairs: 2, partly: 2 });
  });

  it("counts pairs only among the filtered sources and destinations", () => {
    const { rows, columns, cells } = view({ by: "id", callers: "role=web|db", called: "db-" });
    expect(columns.map(({ key }) => key)).toEqual(["db-1"]);
    expect(rows.map(({ key }, at) => [key, cells[at]?.[0]?.pairs, cells[at]?.[0]?.of])).toEqual([
      ["db-1", 0, 0],
      ["web-1", 1, 1],
      ["web-2", 1, 1],
    ]);
  });
});
