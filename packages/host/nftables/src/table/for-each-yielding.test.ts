import { expect, it, vi } from "vitest";
import { forEachYielding } from "./for-each-yielding.ts";

it("lets other work run between slow items, and keeps their order", async () => {
  let nowMs = 0;
  using _now = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const events: unknown[] = [];
  setImmediate(() => events.push("other work"));
  await forEachYielding([0, 10, 0], (costMs) => {
    events.push(costMs);
    nowMs += costMs;
  });
  expect(events).toEqual([0, 10, "other work", 0]);
});
