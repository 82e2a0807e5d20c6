// Documents are stored byte for byte, and releases up to 0.8.0 accepted whitespace that YAML does not
// allow. Streams, backups, pulled repos and agents' state can therefore hold it.

const SPECIAL_SPACES = /[\u00a0\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff]+/g;
const ZERO_WIDTH = /[\u200b\u2060\ufeff]/g;
const WORD_CHARACTER = /[\p{L}\p{N}]/u;

/** The indentation of a line with content, and the list dashes that follow it. */
const INDENT = /^([ \t]*)((?:-[ \t]+)*)(?=[^\s#])/gm;

/**
 * Replaces whitespace that YAML does not know by what it looks like: CR line ends, no-break and
 * zero-width spaces except inside a phrase, and tabs if the whole text is indented with them.
 */
export function repairWhitespace(text: string): string {
  const spaced = text.replace(/\r+\n|\r+/g, repairLineEnd).replace(SPECIAL_SPACES, repairSpaces);
  return expandTabs(spaced);
}

function repairLineEnd(end: string): string {
  return end.endsWith("\n") ? "\r\n" : "\n".repeat(end.length);
}

function repairSpaces(spaces: string, at: number, text: string): string {
  const neighbours = [text.charAt(at - 1), text.charAt(at + spaces.length)];
  if (neighbours.every((character) => WORD_CHARACTER.test(character))) return spaces;
  return " ".repeat(spaces.replace(ZERO_WIDTH, "").length);
}

/** If some lines start with a tab and others with a space, the nesting depends on the tab width. */
function expandTabs(text: string): string {
  let isAligned = false;
  let hasTabs = false;
  for (const [, indent = ""] of text.matchAll(INDENT)) {
    if (!/^(?:\t+ *)?$/.test(indent)) return text;
    hasTabs ||= indent !== "";
    isAligned ||= indent.endsWith(" ");
  }
  if (!hasTabs) return text;
  // Without spaces for alignment, one more tab stands for the width of "- ".
  const tab = " ".repeat(isAligned ? 8 : 2);
  return text.replace(
    INDENT,
    (_, indent: string, dashes: string) =>
      indent.replaceAll("\t", tab) + dashes.replaceAll("\t", " "),
  );
}
