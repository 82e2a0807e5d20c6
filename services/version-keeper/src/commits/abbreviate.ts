import { abbreviateList } from "@ringwall/basics";

/** Maximum names listed in a message. The rest are only counted. */
const MAX_LISTED = 5;

/** Formats a list of names for a message, such as "a, b, c, d, e and 2 more". */
export function abbreviate(names: readonly string[]): string {
  return abbreviateList(names, MAX_LISTED);
}
