import { expect, it } from "vitest";
import { readFilter } from "./typed-filter.ts";

it("keeps a filter's valid terms, and words the problem without the prefix `selector:`", () => {
  const { text, problem } = readFilter("env=prod role=");
  expect(text).toBe("env=prod");
  expect(problem).toContain("the form is");
  expect(problem).not.toContain("selector:");
});
