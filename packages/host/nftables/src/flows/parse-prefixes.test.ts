import { expect, it } from "vitest";
import { parsePrefixes } from "./parse-prefixes.ts";

it("parsePrefixes reads netmasks and address ranges, and refuses a wildcard mask", () => {
  expect(parsePrefixes("10.0.0.0/255.255.0.0, 10.1.0.1-10.1.0.3")).toEqual([
    "10.0.0.0/16",
    "10.1.0.1/32",
    "10.1.0.2/31",
  ]);
  expect(() => parsePrefixes("10.0.0.0/0.0.0.255")).toThrow("wildcard mask");
});
