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
