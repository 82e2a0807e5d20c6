/** Control characters, line separators and the characters that reorder text (CVE-2021-42574). */
export const UNSAFE_CHARACTERS: RegExp = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

const REPLACEMENTS: Readonly<Record<string, string>> = { "\t": "\t", "\n": "\\n" };

/** Returns untrusted text as one line that cannot control a terminal. */
export function escapeControls(text: string): string {
  return text.replace(UNSAFE_CHARACTERS, (character) => REPLACEMENTS[character] ?? "\ufffd");
}
