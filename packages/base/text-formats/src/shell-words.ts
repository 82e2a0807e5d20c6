/** A line split into words. */
export interface ShellWords {
  readonly words: readonly string[];
  /** True if the line ends inside its last word, rather than in white space or a comment. */
  readonly endsInWord: boolean;
}

/**
 * Splits a line at white space and removes quotes and backslashes, like Python's `shlex.split`
 * with comments: an unquoted `#` ends the line. Nothing is expanded.
 */
export function splitShellWords(line: string): ShellWords {
  const words: string[] = [];
  let word: string | undefined;
  let quote = "";
  for (let at = 0; at < line.length; at += 1) {
    const character = line.charAt(at);
    const next = line.charAt(at + 1);
    if (character === "\\" && (quote === "" || (quote === '"' && /["\\]/.test(next)))) {
      word = (word ?? "") + next;
      at += 1;
    } else if (character === quote) {
      quote = "";
    } else if (quote === "" && /["']/.test(character)) {
      quote = character;
      word ??= "";
    } else if (quote === "" && /[\s#]/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
      if (character === "#") break;
    } else {
      word = (word ?? "") + character;
    }
  }
  if (word !== undefined) words.push(word);
  return { words, endsInWord: word !== undefined };
}

/** Quotes a text, if necessary, so that a POSIX shell reads it as one word. */
export function quoteShellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
