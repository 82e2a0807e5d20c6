import { hash } from "node:crypto";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { StringIndex } from "./string-index.ts";

const textOf = (index: number): string => hash("sha256", String(index), "hex");

describe("StringIndex", () => {
  it("agrees with a Set after any sequence of additions and removals", async () => {
    const toggles = fc.array(fc.nat(400), { maxLength: 1_000 });
    await fc.assert(
      fc.property(toggles, (indexes) => {
        const table = new StringIndex({ textOf, hashed: 2 });
        const known = new Set<number>();
        for (const index of indexes) {
          if (known.delete(index)) {
            table.remove(textOf(index), index);
          } else {
            table.add(textOf(index), index);
            known.add(index);
          }
        }
        for (let index = 0; index <= 400; index++) {
          expect(table.find(textOf(index))).toBe(known.has(index) ? index : -1);
        }
      }),
      { numRuns: 50 },
    );
  });
});
