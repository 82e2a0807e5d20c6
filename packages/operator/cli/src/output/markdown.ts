import { andMore } from "@ringwall/basics";
import { markdownCode, markdownText } from "./escape.ts";

/** Size limit of a pull request comment, less some room for text that other tools add. */
const MAX_CHARACTERS = 60_000;

/** A Markdown section: a heading and a list of lines. */
export interface MarkdownPart {
  readonly title: string;
  readonly lines: readonly string[];
}

/**
 * Renders sections as Markdown of at most 60,000 characters, shared equally between them. Lines
 * that do not fit are replaced by a count.
 */
export function markdownLines(title: string, parts: readonly MarkdownPart[]): string[] {
  const share = Math.floor((MAX_CHARACTERS - title.length - 100) / Math.max(1, parts.length)) - 200;
  return [
    `### ${markdownText(title)}`,
    ...parts.flatMap((part) => {
      const items = part.lines.map((line) => `- ${markdownCode(line)}`);
      let size = part.title.length;
      const visible = items.filter((item) => {
        size += item.length + 1;
        return size <= share;
      });
      return [
        "",
        `**${markdownText(part.title)}**`,
        ...visible,
        ...andMore(items.length - visible.length).map((line) => `- ${line}`),
      ];
    }),
  ];
}
