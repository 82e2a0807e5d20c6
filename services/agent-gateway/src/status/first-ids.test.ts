import { expect, it } from "vitest";
import { FirstIds } from "./first-ids.ts";

it.each([1, 2, 7, 101, 200])("selects the first %i ids from any order", (count) => {
  for (const stride of [1, 37, 100]) {
    const ids = Array.from({ length: 101 }, (_, index) => `w-${(index * stride) % 101}`);
    const first = new FirstIds(count);
    for (const id of ids) first.add(id);
    expect(first.sorted()).toEqual(ids.sort().slice(0, count));
  }
});
