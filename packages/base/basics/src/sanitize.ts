// biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
const CONTROL = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/g;

/** Replaces control characters, so that untrusted text cannot inject terminal escape sequences. */
export function sanitizeControlCharacters(text: string): string {
  return text.replace(CONTROL, "\ufffd");
}
