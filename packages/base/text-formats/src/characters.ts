/** Characters that are invisible or that look like ASCII punctuation. */
const ODD = /(?![ \t\r\n])[\p{Z}\p{Cc}\p{Cf}\u2010-\u2015\u2018-\u201f\u2212\uff0c\uff1a]/u;

const NAMES: readonly (readonly [RegExp, string])[] = [
  [/[\u00a0\u2007\u202f]/, "a no-break space"],
  [/\p{Z}/u, "a special space"],
  [/\ufeff/, "a byte order mark"],
  [/\p{Cf}/u, "an invisible character"],
  [/\p{Cc}/u, "a control character"],
  [/[\u2018-\u201f]/, "a typographic quote"],
  [/[\uff0c\uff1a]/, "a full-width punctuation mark"],
];

/** Names the first invisible or look-alike character, such as `a no-break space (U+00A0)`. */
export function describeOddCharacter(text: string): string | undefined {
  const character = ODD.exec(text)?.[0];
  if (character === undefined) return undefined;
  const name = NAMES.find(([pattern]) => pattern.test(character))?.[1] ?? "a typographic dash";
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  return `${name} (U+${code})`;
}

/** An error that may have a line number. */
interface LineProblem {
  readonly line?: number;
  readonly message: string;
}

/** Adds to each problem the first invisible or look-alike character on its line. */
export function nameOddCharacters<Problem extends LineProblem>(
  text: string,
  problems: readonly Problem[],
): readonly Problem[] {
  if (problems.length === 0) return problems;
  const oddByLine = text.split("\n").map(describeOddCharacter);
  return problems.map((problem) => {
    const { line = 0, message } = problem;
    const odd = oddByLine[line - 1];
    return odd === undefined || message.includes(odd)
      ? problem
      : { ...problem, message: `${message}; the line contains ${odd}` };
  });
}

/** A special space in an indentation, after a list's dash, or after a key. */
const STRAY_SPACE =
  /^[ \t]*(?:- +)*(?:-|[\w./"'-]+: *)?([\u00a0\u2000-\u200b\u202f\u205f\u2060\u3000])/m;

/** Finds a space that YAML would take for part of a key or value, which changes the structure. */
export function findStraySpace(text: string): Required<LineProblem> | undefined {
  const found = STRAY_SPACE.exec(text);
  if (found === null) return undefined;
  const line = text.slice(0, found.index).split("\n").length;
  return { line, message: `replace ${describeOddCharacter(found[1] ?? "")} with a plain space` };
}
