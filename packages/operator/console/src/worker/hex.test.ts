import * as wire from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { fromHex, toHex } from "./hex.ts";

describe("the browser bundle's hex functions", () => {
  it("agree with those of packages/wire", async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array(),
        fc.string({ unit: fc.constantFrom("0", "f", "A", "x") }),
        (bytes, text) => {
          expect(toHex(bytes)).toBe(wire.toHex(bytes));
          expect(fromHex(text)).toEqual(wire.fromHex(text));
        },
      ),
    );
  });
});
