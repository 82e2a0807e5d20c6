import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { firstAfter, SortedIds } from "./sorted-ids.ts";

describe("SortedIds", () => {
  it("stays in byte order through additions and removals", async () => {
    const id = fc.stringMatching(/^[a-z0-9_-]{1,4}$/);
    await fc.assert(
      fc.property(fc.array(id), fc.array(fc.tuple(id, fc.boolean())), (bulk, changes) => {
        const ids = new SortedIds();
        const wanted = new Set<string>();
        for (const each of new Set(bulk)) {
          ids.add(each);
          wanted.add(each);
        }
        for (const [each, add] of changes) {
          if (!add && wanted.delete(each)) {
            ids.delete(each);
          } else if (add && !wanted.has(each)) {
            ids.add(each);
            wanted.add(each);
          }
          if (each < "h") expect(ids.all()).toEqual([...wanted].sort());
        }
        expect(ids.all()).toEqual([...wanted].sort());
        const [first = "m"] = ids.all();
        expect(ids.all()[firstAfter(ids.all(), first)]).toBe(ids.all()[1]);
      }),
    );
  });
});

it("SortedIds equals a sorted array while its chunks split and empty", async () => {
  const [ids, model] = [new SortedIds(), new Set<string>()];
  const all = Array.from({ length: 4000 }, (_, at) => `id-${at}`);
  const repeated = [...all, ...all.slice(0, 500)];
  const shuffled = fc.shuffledSubarray(repeated, { minLength: repeated.length });
  for (const [seed, action] of (["add", "delete", "add"] as const).entries()) {
    const [order = []] = await fc.sample(shuffled, { seed, numRuns: 1 });
    for (const [at, id] of order.entries()) {
      ids[action](id);
      model[action](id);
      if (at % 150 !== 0) continue;
      const later = [...model].filter((each) => each > id).sort();
      expect([ids.countAfter(id), ids.after(id, 1500).join()]).toEqual([
        later.length,
        later.slice(0, 1500).join(),
      ]);
    }
  }
});
