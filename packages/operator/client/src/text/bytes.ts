// Keep a byte order mark, so that the decoded text matches the stored file exactly.
const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Decodes a file's bytes as UTF-8. */
export function textOf(bytes: Uint8Array): string {
  return UTF8.decode(bytes);
}

/** Encodes a file's text as UTF-8. */
export function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Concatenates byte arrays. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
