import { expect, it } from "vitest";
import { changeElements, scriptCommands } from "../table/commands.ts";
import { SetElements } from "../table/set-elements.ts";
import { encodeBatch } from "./batch.ts";
import { parseTableId } from "./messages.ts";

const TABLE = parseTableId("inet t");
const HOSTS = { name: "hosts", type: "ipv4_addr", interval: false, elements: SetElements.of([]) };
const SIMPLE = [
  ...changeElements("add", HOSTS, ["10.0.0.1", "10.0.0.2"]),
  { kind: "chain", verb: "delete", name: "old" },
];

it("encodes addresses and regular chains", () => {
  expect(encodeBatch(TABLE, SIMPLE)).toHaveLength(2);
});

it.each([
  ["an interval set", changeElements("add", { ...HOSTS, interval: true }, ["10.0.0.1"])],
  ["a map", changeElements("add", { name: "map", entries: new Map() }, ["10.0.0.1 : drop"])],
  ["a flush", [{ kind: "chain", verb: "flush", name: "old" }]],
  ["a script", scriptCommands("add rule inet t input drop\n")],
])("leaves the whole transaction to nft if it has %s", (_, commands) => {
  expect(encodeBatch(TABLE, [...SIMPLE, ...commands])).toBeUndefined();
});
