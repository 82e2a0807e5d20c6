import { escapeControls, UNSAFE_CHARACTERS } from "@ringwall/basics";
import { colourSequence, splitColours } from "./paint.ts";

// One escaping function for each output format. `Out` and `markdownLines` apply them to everything
// they write, so commands can pass untrusted text through unescaped.

/** Returns one line for a terminal or a log. Only the colours of `Paint` stay escape sequences. */
export function escapeTerminalLine(line: string): string {
  return splitColours(line)
    .map((part, index) => (index % 2 === 0 ? escapeControls(part) : colourSequence(part)))
    .join("");
}

/** Escapes the unsafe characters that `JSON.stringify` leaves in strings. The value is unchanged. */
export function escapeJson(json: string): string {
  // A line break in serialized JSON is indentation.
  return json.replace(UNSAFE_CHARACTERS, (character) =>
    character === "\n" ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Returns a Markdown code span of one line. Markup, HTML and mentions have no effect inside it. */
export function markdownCode(text: string): string {
  return `\`${escapeControls(text).replaceAll("`", "'").trim()}\``;
}

/** Returns one line of Markdown that renders as the given text. */
export function markdownText(text: string): string {
  return escapeControls(text).replace(/[\\`*_[\]<>&#~|$@!]/g, "\\$&");
}
