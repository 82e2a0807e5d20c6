import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ChangingSet } from "./changing-set.ts";
import { WireWriter } from "./wire-writer.ts";

const TAG = 0x0a;
const text = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom("a", "bb", "10.0.0.1/32", "10.0.0.2/32") },
  { weight: 1, arbitrary: fc.constantFrom("é", "x".repeat(127), "x".repeat(128), "") },
);

describe("ChangingSet", () => {
  it("encodes each list of a sequence to the same bytes as a fresh writer", async () => {
    await fc.assert(
      fc.property(fc.array(fc.array(text, { maxLength: 8 }), { maxLength: 8 }), (lists) => {
        const set = new ChangingSet(TAG);
        for (const [index, texts] of lists.entries()) {
          const writer = new WireWriter();
          writer.byte(index);
          writer.texts(TAG, texts);
          expect([...set.write(index, texts)]).toEqual([...writer.view()]);
        }
      }),
      { numRuns: 500 },
    );
  });
});
