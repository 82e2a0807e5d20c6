/** Phrases that several kinds of message share. */

/** Returns a suffix such as ` through wg0 or wg1`, or nothing without interfaces. */
export function throughText(interfaces: readonly string[] | undefined): string {
  return interfaces === undefined ? "" : ` through ${interfaces.join(" or ")}`;
}

const ITEMS_SHOWN = 3;

/** Joins the first few items, and counts the rest. */
export function shortList(items: readonly string[], conjunction: "and" | "or" = "and"): string {
  const separator = conjunction === "or" ? " or " : ", ";
  const more =
    items.length > ITEMS_SHOWN ? ` ${conjunction} ${items.length - ITEMS_SHOWN} more` : "";
  return `${items.slice(0, ITEMS_SHOWN).join(separator)}${more}`;
}
