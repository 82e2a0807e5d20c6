/** True under `.ci/run --full`, which adds the long tests to the core of every suite. */
export const IS_FULL_TIER: boolean = process.env.RINGWALL_TEST_TIER === "full";

/** Returns test files for a Vitest `exclude`. Only the core tier omits them, so they still run by path. */
export function omitFromCore(files: readonly string[]): string[] {
  return process.env.RINGWALL_TEST_TIER === "core" ? [...files] : [];
}

/** Returns the cases of a table: all of them in the full tier, and otherwise the first `count`. */
export function firstInCore<const Case>(cases: readonly Case[], count = 1): Case[] {
  return cases.slice(0, IS_FULL_TIER ? cases.length : count);
}
