import { abbreviateList } from "@ringwall/basics";

const MAX_VISIBLE = 8;

/** Joins up to eight ids and appends a count of the rest. */
export function formatIdList(ids: readonly string[]): string {
  return abbreviateList(ids, MAX_VISIBLE);
}
