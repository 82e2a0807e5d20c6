import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compareBytes, sortBytes } from "./index.ts";

const text = fc.oneof(
  fc.string({ unit: "binary", maxLength: 6 }),
  fc
    .array(fc.constantFrom("a", "\ud7ff", "\ue000", "～", "😀", "\u{10ffff}"), { maxLength: 4 })
    .map((parts) => parts.join("")),
);

describe("compareBytes", () => {
  it("orders strings by their UTF-8 bytes", async () => {
    await fc.assert(
      fc.property(text, text, (a, b) => {
        expect(Math.sign(compareBytes(a, b))).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)));
      }),
      { numRuns: 5000 },
    );
  });
});

describe("sortBytes", () => {
  it("sorts ASCII and non-ASCII strings by their UTF-8 bytes", async () => {
    await fc.assert(
      fc.property(fc.array(fc.oneof(text, fc.string())), (texts) => {
        const bytes = texts.map((item) => Buffer.from(item)).sort(Buffer.compare);
        expect(sortBytes([...texts])).toEqual(bytes.map((item) => item.toString()));
      }),
      { numRuns: 1000 },
    );
  });
});
