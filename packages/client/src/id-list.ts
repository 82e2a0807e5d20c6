const MAX_VISIBLE = 8;

/** Joins up to eight ids and appends a count of the rest. */
export function formatIdList(ids: readonly string[]): string {
  const visible = ids.slice(0, MAX_VISIBLE).join(", ");
  return ids.length > MAX_VISIBLE ? `${visible} and ${ids.length - MAX_VISIBLE} more` : visible;
}
