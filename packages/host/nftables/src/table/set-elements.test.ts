import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { SetElements } from "./set-elements.ts";

const texts = (from: number, count: number, step: number) =>
  Array.from({ length: count }, (_, index) => String(from + index * step).padStart(5, "0"));

/** Sequences of members, some long enough to empty a run or to make it split. */
const stretches = fc
  .tuple(fc.nat(4000), fc.nat(700), fc.constantFrom(1, 5, 300))
  .map(([from, count, step]) => texts(from, step === 300 ? count % 10 : count, step));

describe("SetElements", () => {
  it("behaves like a sorted list under any changes, and reports the difference", async () => {
    const changes = fc.array(fc.tuple(stretches, stretches), { maxLength: 6 });
    const law = fc.property(fc.nat(900), changes, (count, steps) => {
      const first = SetElements.of(texts(0, count, 5));
      let members = first;
      for (const [leaving, joining] of steps) {
        const before = new Set(members);
        const come = joining.filter((text) => !before.has(text));
        const gone = new Set(leaving.filter((text) => !come.includes(text)));
        const after = members.withChanges([...gone], come);
        const wanted = [...before, ...come].filter((text) => !gone.has(text)).sort();
        expect([after.length, after.format()]).toEqual([wanted.length, wanted.join(", ")]);
        expect(after.diffSince(members)).toEqual({
          removed: [...before].filter((text) => gone.has(text)),
          added: come,
        });
        expect([...members]).toEqual([...before]);
        members = after;
      }
      expect(members.diffSince(first)).toEqual(SetElements.of([...members]).diffSince(first));
    });
    await fc.assert(law);
  });

  it("text() writes at most the given number of members", () => {
    expect(SetElements.of(texts(0, 1000, 1)).format(300)).toBe(texts(0, 300, 1).join(", "));
  });
});
