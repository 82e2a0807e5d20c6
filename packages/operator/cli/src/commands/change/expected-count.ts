import { OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { Option } from "commander";
import { readCount } from "../shared/options.ts";

/** `--expect`, which confirms a selector. */
export function expectOption(description: string): Option {
  return new Option("--expect <count>", description).argParser(readCount);
}

/**
 * Checks `--expect` against the workloads that a selector matched. Throws OperatorError `usage`,
 * with `command` as the hint, if the option is missing, and `refused` if the count differs.
 */
export function checkExpected(
  ids: readonly string[],
  expected: number | undefined,
  command: string,
): void {
  const data = { workloads: ids };
  if (expected === undefined) {
    throw new OperatorError(
      "usage",
      `this matches ${count(ids.length, "workload")}; confirm with --expect`,
      {
        lines: ids,
        hint: `${command} --expect ${ids.length}`,
        data,
      },
    );
  }
  if (expected !== ids.length) {
    throw new OperatorError(
      "refused",
      `${count(expected, "workload")} expected, ${ids.length} matched; nothing was written`,
      { lines: ids, hint: "check the selector, or correct --expect", data },
    );
  }
}
