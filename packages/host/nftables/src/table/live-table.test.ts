import { expect, it } from "vitest";
import { readLiveTable } from "./live-table.ts";

it("reads a listing that ends at the table's flags as a dormant table", () => {
  const start = '{"nftables": [{"table": {"family": "inet", "name": "ringwall", "handle": 2, ';
  expect(readLiveTable(`${start}"flags": \n`).isDormant).toBe(true);
  expect(() => readLiveTable(start)).toThrow(SyntaxError);
});
