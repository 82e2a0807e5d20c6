import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { Operator } from "@ringwall/client";
import { type FlowGroupSchema, GroupFlowsResponseSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { MatrixGroup } from "../../shared/matrix.ts";
import { createTestFleet } from "../testing/test-fleet.ts";
import { addOutboundDenials, assignFlowsToCells, flowsAnswer, outboundDenials } from "./flows.ts";

const group = (key: string, kind: MatrixGroup["kind"] = "label", cidrs: string[] = []) => ({
  key,
  kind,
  cidrs,
  groups: 1,
  size: 1,
  open: 0,
  isEverywhere: false,
});
const columns = [group("api"), group("(without)", "without"), group("(rest)", "rest")];
const rows = [
  ...columns,
  group("group:api", "addresses", ["198.51.100.0/24"]),
  group("10.90.0.0/16", "addresses", ["10.90.0.0/16"]),
];

const seen = (...groups: readonly MessageInitShape<typeof FlowGroupSchema>[]) =>
  assignFlowsToCells({ rows, columns }, create(GroupFlowsResponseSchema, { groups: [...groups] }));
const flow = (caller: string[], value: string, connections = 1n, notAllowed = 0n) => ({
  caller,
  callee: [value, value],
  protocol: 6,
  port: 22,
  connections,
  notAllowed,
});

describe("observed flows in the matrix", () => {
  it("are summed over ports for each source and destination cell", () => {
    const both = [flow(["api", "api"], "api", 3n), flow(["api", "api"], "api", 2n, 1n)];
    expect(seen(...both).cells).toEqual(
      new Map([
        [
          '["api","api"]',
          {
            connections: 5,
            notAllowed: 1,
            deniedPorts: [{ port: "22/tcp", outbound: false, connections: 1 }],
          },
        ],
      ]),
    );
  });

  it("distinguish a label value from an address group of the same name", () => {
    expect([...seen(flow(["api"], "api")).cells.keys()]).toEqual(['["group:api","api"]']);
  });

  it("fall under a prefix, (rest) or (without) when they have no group of their own", () => {
    const callers = [["10.90.3.4/32"], ["web", "web"], ["", ""]];
    const { cells, strangers } = seen(...callers.map((caller) => flow(caller, "web")));
    expect([...cells.keys()].map((key) => JSON.parse(key))).toEqual([
      ["10.90.0.0/16", "(rest)"],
      ["(rest)", "(rest)"],
      ["(without)", "(rest)"],
    ]);
    expect(strangers).toBe(0);
  });

  it("are counted if they were denied, and their workloads are gone", () => {
    const sides = { rows: rows.filter(({ kind }) => kind !== "rest"), columns };
    const groups = [flow(["gone", "gone"], "api", 7n, 7n)];
    const answer = assignFlowsToCells(sides, create(GroupFlowsResponseSchema, { groups }));
    expect(answer).toMatchObject({ departed: 7, strangers: 0 });
  });

  it("are requested only for the filtered workloads, and not at all if none match", async () => {
    const { fleetView } = createTestFleet({ "web-1": "web", "db-1": "db", "db-2": "db" });
    const asked: unknown[] = [];
    const operator = {
      call: async (_operation: string, body: unknown) => {
        asked.push(body);
        return create(GroupFlowsResponseSchema);
      },
    };
    // `flowsAnswer` uses only `call`.
    const ask = (callers: string, called: string) =>
      flowsAnswer(operator as unknown as Operator, fleetView, { by: "role", callers, called });
    await ask("", "");
    await ask("role=web", "db-");
    await ask("role=none", "");
    expect(asked).toEqual([
      { keys: ["role", "role"], sinceInstallation: true },
      {
        keys: ["role", "role"],
        sinceInstallation: true,
        callers: { ids: ["web-1"] },
        filter: { ids: ["db-1", "db-2"] },
      },
    ]);
  });

  it("are not requested if the ids of both filters together exceed a NATS message", async () => {
    const ids = Array.from({ length: 2_200 }, (_, at) => `${at}-`.padEnd(240, "x"));
    const { fleetView } = createTestFleet(Object.fromEntries(ids.map((id) => [id, "web"])));
    const operator = { call: async () => create(GroupFlowsResponseSchema) };
    // `flowsAnswer` uses only `call`.
    const ask = (callers: string, called: string) =>
      flowsAnswer(operator as unknown as Operator, fleetView, { by: "role", callers, called });
    expect(await ask("role=web", "")).toMatchObject({ isWhole: true });
    await expect(ask("role=web", "role=web")).rejects.toThrow("too many workloads");
  });

  it("include outbound denials", () => {
    const outside = { ...flow(["api", "api"], "", 9n, 9n), callee: ["203.0.113.9/32"] };
    const groups = [flow(["api", "api"], "api", 2n, 2n), outside];
    const added = addOutboundDenials(
      { rows, columns },
      new Map(),
      create(GroupFlowsResponseSchema, { groups }),
    );
    expect(added).toEqual(
      new Map([
        [
          '["api","api"]',
          {
            connections: 0,
            notAllowed: 0,
            deniedAtSource: 2,
            deniedPorts: [{ port: "22/tcp", outbound: true, connections: 2 }],
          },
        ],
      ]),
    );
  });

  it("name the most denied destinations outside the fleet, and merge the others", () => {
    const to = (name: string, count: bigint, denied = count) => ({
      ...flow(["api", "api"], "", count, denied),
      callee: [name],
    });
    const scan = Array.from({ length: 20 }, (_, at) => to(`203.0.113.${at}/32`, 1n));
    const groups = [...scan, to("office", 5n), to("a.example", 9n), to("b.example", 4n, 0n)];
    const { outside, undecided } = outboundDenials(
      { rows },
      { by: "role", callers: "", called: "" },
      create(GroupFlowsResponseSchema, { groups }),
      ["office"],
    );
    const shown = outside.map(({ to, ports, flows }) => [
      to.key,
      ports[0]?.connections,
      flows.peer,
    ]);
    expect([shown.length, undecided]).toEqual([8, 4]);
    expect([...shown.slice(0, 3), shown.at(-1)]).toEqual([
      ["outside:a.example", 9, "a.example"],
      ["outside:office", 5, "group:office"],
      ["outside:203.0.113.0", 1, "203.0.113.0/32"],
      ["outside:15 others", 15, ""],
    ]);
  });

  it("are counted separately when no row covers their source", () => {
    expect(seen(flow(["203.0.113.9/32"], "api", 1n, 1n))).toMatchObject({
      cells: {},
      strangers: 1,
    });
  });
});
