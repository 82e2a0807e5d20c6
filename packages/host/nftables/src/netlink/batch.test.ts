import { expect, it } from "vitest";
import { SetElements } from "../table/set-elements.ts";
import type { AddressSet } from "../table/table.ts";
import { encodeBatch } from "./batch.ts";

const elements = SetElements.of([]);
const SETS: readonly AddressSet[] = [
  { name: "hosts", type: "ipv4_addr", interval: false, elements },
  { name: "nets", type: "ipv4_addr", interval: true, elements },
];
const SIMPLE = "add element inet t hosts { 10.0.0.1, 10.0.0.2 }\ndelete chain inet t old\n";

it("encodes addresses and regular chains", () => {
  expect(encodeBatch(SIMPLE, "inet t", SETS)).toBeDefined();
});

it.each([
  "add element inet t nets { 10.0.0.1 }",
  "add element inet t hosts { 10.0.0.0/8 }",
  "add element inet t hosts { 10.0.0.1-10.0.0.3 }",
  "add element inet t hosts { ::1 }",
  "add element inet t hosts { 10.0.0.1 timeout 5s }",
  "add element inet t hosts { 10.0.0.1 }; add element inet t hosts { 10.0.0.2 }",
  "add element inet other hosts { 10.0.0.1 }",
  "delete element inet t unknown { 10.0.0.1 }",
  "delete element inet t hosts",
  "add chain inet t input { policy drop; }",
  "flush set inet t hosts",
])("leaves a whole script to nft if it contains `%s`", (line) => {
  expect(encodeBatch(`${SIMPLE}${line}\n`, "inet t", SETS)).toBeUndefined();
});

it("does not encode an empty script, which the kernel would not answer", () => {
  expect(encodeBatch("", "inet t", SETS)).toBeUndefined();
});
