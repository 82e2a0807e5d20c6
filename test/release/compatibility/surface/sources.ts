import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_FOLDERS } from "../../../../scripts/workspace.ts";

const TEST_CODE = /\.test\.ts$|\/(?:testing|testkit|test-server)\//;

/** Returns the first group of each match of `pattern` in a checkout's sources, or those in `folders`. */
export function searchSources(root: string, pattern: RegExp, folders = PACKAGE_FOLDERS): string[] {
  return globSync(`${folders}/src/**/*.{ts,mjs}`, { cwd: root })
    .filter((file) => !TEST_CODE.test(file))
    .flatMap((file) => captures(readFileSync(join(root, file), "utf8"), pattern));
}

export function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, first = ""]) => first);
}
