import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROBLEMS } from "@ringwall/problems";
import { expect, it } from "vitest";

it("each problem of the catalogue is raised in this folder", () => {
  const raised = readdirSync(import.meta.dirname)
    .filter((name) => name.endsWith(".test.ts"))
    .flatMap((name) => {
      const text = readFileSync(join(import.meta.dirname, name), "utf8");
      return text.match(/(?<=\.expectProblem\(\s*")[\w-]+/g) ?? [];
    });
  expect(Object.keys(PROBLEMS).filter((name) => !raised.includes(name))).toEqual([]);
});
