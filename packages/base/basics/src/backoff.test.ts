import { expect, it } from "vitest";
import { Backoff, backoffMs } from "./backoff.ts";

it("doubles the delay up to its limit, and starts again after a reset", () => {
  const backoff = new Backoff(100, 500);
  expect([1, 2, 3, 4, 5].map(() => backoff.nextMs())).toEqual([100, 200, 400, 500, 500]);
  backoff.reset();
  expect(backoff.nextMs()).toBe(100);
});

it("stays at the limit after more attempts than a number can double", () => {
  expect(backoffMs(5000, 100, 500)).toBe(500);
});
