import { create } from "@bufbuild/protobuf";
import { GetTreeResponseSchema, ListWorkloadsResponseSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { Operator } from "../operator.ts";
import { readPartOfFleet } from "./fleet.ts";

const RECORDS = [
  { id: "exporter", hostNetwork: true, node: "node-1" },
  { id: "hv-1" },
  { id: "node-1" },
  { id: "other", host: "hv-1" },
  { id: "vm-1", host: "hv-1" },
];

describe("readPartOfFleet", () => {
  it.each([
    ["hv-1", ["hv-1"], 1],
    ["vm-1", ["hv-1", "vm-1"], 2],
    ["exporter", ["exporter", "node-1"], 2],
    ["unknown", [], 1],
  ])("reads only %s and its host or node", async (id, expected, requests) => {
    const asked: string[][] = [];
    const call = async (verb: string, { filter }: { filter: { ids: string[] } }) => {
      if (verb === "config.tree") return create(GetTreeResponseSchema);
      asked.push(filter.ids);
      const workloads = RECORDS.filter((record) => filter.ids.includes(record.id));
      return create(ListWorkloadsResponseSchema, { workloads });
    };
    const { records } = await readPartOfFleet({ call, nowMs: Date.now } as unknown as Operator, [
      id,
    ]);
    expect([...records.keys()]).toEqual(expected);
    expect(asked).toHaveLength(requests);
    expect(asked).not.toContainEqual([]);
  });
});
