import { formatIdList } from "@ringwall/client";

const LINE_WIDTH = 80;

/** Formats an indented title, and below it an abbreviated and wrapped list. Empty without items. */
export function titledList(title: string, items: readonly string[]): string[] {
  if (items.length === 0) return [];
  const lines: string[] = [];
  for (const word of formatIdList(items).split(/(?<=,) /)) {
    const last = lines.at(-1);
    if (last === undefined || last.length + word.length >= LINE_WIDTH) lines.push(`    ${word}`);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return [`  ${title} (${items.length}):`, ...lines];
}
