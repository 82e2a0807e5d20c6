import { describeOddCharacter } from "./characters.ts";

const SPECIAL_SPACES = /[\u00a0\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff]+/g;
const ZERO_WIDTH = /[\u200b\u2060\ufeff]/g;
const WORD_CHARACTER = /[\p{L}\p{N}]/u;

/** The indentation of a line with content, and the list dashes that follow it. */
const INDENT = /^([ \t]*)((?:-[ \t]+)*)(?=[^\s#])/gm;

/** An error that may have a line number. */
interface LineProblem {
  readonly line?: number;
  readonly message: string;
}

/**
 * Reads YAML text with `read`. If that finds problems, reads it again after `repairWhitespace`.
 * A text that is valid as it is therefore never changes its meaning. Each remaining problem names
 * an invisible or look-alike character on its line.
 */
export function readWithRepair<Result extends { readonly problems: readonly LineProblem[] }>(
  text: string,
  read: (text: string) => Result,
): Result {
  // With CR line ends, the library would take everything after a comment for part of it.
  const isAllComment = /^\s*#[^\n]*$/.test(text);
  const first = read(isAllComment ? repairWhitespace(text) : text);
  if (first.problems.length === 0) return first;
  const repaired = repairWhitespace(text);
  const result = repaired === text ? first : read(repaired);
  if (result.problems.length === 0) return result;
  const lines = repaired.split("\n");
  const oddByLine = new Map<number, string | undefined>();
  const problems = result.problems.map((problem) => {
    const { line = 0, message } = problem;
    if (!oddByLine.has(line)) oddByLine.set(line, describeOddCharacter(lines[line - 1] ?? ""));
    const odd = oddByLine.get(line);
    return odd === undefined || message.includes(odd)
      ? problem
      : { ...problem, message: `${message}; the line contains ${odd}` };
  });
  return { ...result, problems };
}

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
