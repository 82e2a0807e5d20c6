import { expect, it } from "vitest";
import { changeBindings, changeElements, scriptCommands } from "../table/commands.ts";
import { SetElements } from "../table/set-elements.ts";
import { regularChain, typedChain } from "../table/table.ts";
import { encodeBatch } from "./batch.ts";
import { parseTableId } from "./messages.ts";

const TABLE = parseTableId("inet t");
const HOSTS = { name: "hosts", type: "ipv4_addr", interval: false, elements: SetElements.of([]) };
const SIMPLE = [
  ...changeElements("add", HOSTS, ["10.0.0.1", "10.0.0.2"]),
  { kind: "chain", verb: "delete", name: "old" },
];

const ACCEPTING = typedChain("c", [{ terms: [{ kind: "accept" }], comment: "all" }]);
const declare = (chain, ...addressSets) => [{ kind: "declarations", chains: [chain], addressSets }];

it("encodes addresses, their sets and typed chains", () => {
  expect(encodeBatch(TABLE, [...SIMPLE, ...declare(ACCEPTING, HOSTS)])).toHaveLength(5);
});

it.each([
  ["an interval set", changeElements("add", { ...HOSTS, interval: true }, ["10.0.0.1"])],
  [
    "an element that is text",
    changeBindings("add", { name: "map", entries: new Map([["10.0.0.1", ": drop"]]) }, [
      "10.0.0.1",
    ]),
  ],
  ["a rule that is text", declare(regularChain("c", ["accept"]))],
  [
    "a term that is text",
    declare(typedChain("c", [{ terms: [{ kind: "text", text: "drop" }], comment: "" }])),
  ],
  ["a typed chain whose rules were replaced", declare({ ...ACCEPTING, rules: ["drop"] })],
  ["a base chain", declare({ ...ACCEPTING, hook: "type filter hook input priority 0;" })],
  ["a new set of prefixes", declare(ACCEPTING, { ...HOSTS, interval: true })],
  ["a script", scriptCommands("add rule inet t input drop\n")],
])("leaves the whole transaction to nft if it has %s", (_, commands) => {
  expect(encodeBatch(TABLE, [...SIMPLE, ...commands])).toBeUndefined();
});
