import { OperatorError } from "@ringwall/basics";

/** Parses the values of `--services`. `none` is the empty list, and `any` stands for no list. */
export function readServiceList(values: readonly string[]): string[] | "any" {
  const patterns = values.flatMap((value) => value.split(",")).map((each) => each.trim());
  const word = patterns.find((each) => each === "any" || each === "none");
  if (word === undefined) return [...new Set(patterns)].sort();
  if (patterns.length > 1)
    throw new OperatorError("usage", `--services ${word} can't be combined with other values`);
  return word === "any" ? word : [];
}

/** Formats a list as `--services` takes it. */
export function serviceListText(patterns: readonly string[] | "any" = "any"): string {
  return patterns === "any" ? patterns : patterns.join(" ") || "none";
}
