import { failure, success } from "@ringwall/basics";
import type { FieldReader } from "./strict-yaml.ts";

const NAME = /^[A-Za-z0-9_][A-Za-z0-9_.-]*$/;
const MAX_NAME_LENGTH = 255;

/** Accepts only 1, the only schema version. */
export const versionOne: FieldReader<1> = (_, resolved) =>
  numberOf(resolved) === 1
    ? success(1)
    : failure("must be 1, the only version that this release supports");

/** Accepts a non-empty, single-line string. */
export const label: FieldReader<string> = (value) =>
  typeof value === "string" && value !== "" && !/[\r\n]/.test(value)
    ? success(value)
    : failure("must be a single-line string");

/** Accepts a string that is safe as a folder name. */
export const folderName: FieldReader<string> = (value) =>
  typeof value === "string" && NAME.test(value) && value.length <= MAX_NAME_LENGTH
    ? success(value)
    : failure("must be a name of letters, digits, _, . and -");

/** Accepts one of the given strings. */
export function oneOf<Choice extends string>(choices: readonly Choice[]): FieldReader<Choice> {
  return (value) => {
    const found = choices.find((each) => each === value);
    return found === undefined ? failure(`must be ${choices.join(" or ")}`) : success(found);
  };
}

/** Accepts an integer from `least` to `most`, inclusive. */
export function wholeNumber(least: number, most: number): FieldReader<number> {
  return (_, resolved) => {
    const value = numberOf(resolved);
    return Number.isInteger(value) && value >= least && value <= most
      ? success(value)
      : failure(`must be a whole number from ${least} to ${most}`);
  };
}

/** Reads a number, which may be in quotes. Returns NaN for anything else. */
function numberOf(value: unknown): number {
  if (typeof value === "number") return value;
  return typeof value === "string" && /^\d+(?:\.0+)?$/.test(value) ? Number(value) : Number.NaN;
}

/** Accepts a list of unique strings. `problem` returns an error message for an invalid one. */
export function uniqueStrings(
  problem: (text: string) => string | undefined,
): FieldReader<string[]> {
  return (value) => {
    if (!Array.isArray(value)) return failure("must be a list");
    const seen = new Set<string>();
    for (const each of value) {
      if (typeof each !== "string") return failure("every element must be a string");
      const wrong = problem(each);
      if (wrong !== undefined) return failure(wrong);
      if (seen.has(each)) return failure(`"${each}" is listed twice`);
      seen.add(each);
    }
    return success([...seen]);
  };
}
