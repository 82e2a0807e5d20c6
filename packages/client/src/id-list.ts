const SHOWN = 8;

/** Joins up to eight ids and appends a count of the rest. */
export function formatIdList(ids: readonly string[]): string {
  const shown = ids.slice(0, SHOWN).join(", ");
  return ids.length > SHOWN ? `${shown} and ${ids.length - SHOWN} more` : shown;
}
