import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { readExamples, runExample } from "./examples.ts";

const PACKAGES = join(import.meta.dirname, "../../../packages");

describe("the README examples", () => {
  it.each(readExamples())("of $name print their documented output", { tags: "core" }, (example) => {
    expect(example.prints).not.toEqual([]);
    expect(runExample(example, join(PACKAGES, example.name))).toEqual(example.prints);
  });
});
