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

const MESSAGE_CHARACTERS = 1000;
const LONG_WORD = /\S{200,}/g;

/** Shortens a message that quotes a huge value. Its start and its end, which give the cause, stay. */
export function abbreviateMessage(message: string): string {
  if (message.length <= MESSAGE_CHARACTERS) return message;
  const ends = (text: string, kept: number) =>
    `${text.slice(0, kept)}…${text.slice(-kept)}`.toWellFormed();
  const short = message.replace(LONG_WORD, (word) => ends(word, 40));
  return short.length > 2 * MESSAGE_CHARACTERS ? ends(short, MESSAGE_CHARACTERS / 2) : short;
}
