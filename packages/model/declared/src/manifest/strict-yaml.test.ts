import { expect, it } from "vitest";
import { readManifest } from "./manifest.ts";
import { readTarget } from "./target.ts";

const DEEP = `types: ${"[".repeat(100_000)}`;

it("refuses a deeply nested manifest", () => {
  expect(() => readManifest(DEEP)).toThrow("nested deeper than 128 levels");
});

it("refuses a deeply nested target", () => {
  expect(() => readTarget(DEEP, "target.yaml", "prod")).toThrow("nested deeper than 128 levels");
});
