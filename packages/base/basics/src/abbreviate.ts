/**
 * Joins the first `limit` items and counts the rest, as in "a, b and 3 more". Pass `total` if `items`
 * is only the start of a longer list.
 */
export function abbreviateList(
  items: readonly string[],
  limit: number,
  total: number = items.length,
): string {
  const shown = items.slice(0, limit);
  return [shown.join(", "), ...andMore(total - shown.length)].join(" ");
}

/**
 * Returns the first `limit` lines, and a last line "and N more" if there are others. Pass `total`
 * if `lines` is only the start of a longer list.
 */
export function abbreviateLines(
  lines: readonly string[],
  limit: number,
  total: number = lines.length,
): string[] {
  const shown = lines.slice(0, limit);
  return [...shown, ...andMore(total - shown.length)];
}

/** Returns the line "and N more", or no line if nothing is omitted. */
export function andMore(omitted: number): string[] {
  return omitted > 0 ? [`and ${omitted} more`] : [];
}
