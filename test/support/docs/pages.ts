import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../plane/paths.ts";

/** Every page of the documentation, by its path in the checkout. */
export const PAGES = globSync(
  [
    "*.md",
    "docs/**/*.md",
    "deploy/**/*.md",
    "examples/**/*.md",
    "packages/**/*.md",
    "services/**/*.md",
    "test/*.md",
    "test/{bench,resilience/faults}/README.md",
  ],
  { cwd: ROOT, exclude: (path) => String(path).includes("node_modules") },
).sort();

/** Text of a page. */
export function readPage(page: string): string {
  return readFileSync(join(ROOT, page), "utf8");
}
