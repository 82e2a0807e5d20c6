import { type Failure, failure, type Success, success } from "@ringwall/basics";

/** The result of decoding a file. A failure names the line, from 1. */
export type Decoded<Value> = Success<Value> | (Failure & { readonly line: number });

const LINE_FEED = 0x0a;

/**
 * Decodes UTF-8, or UTF-16 after a byte order mark, and removes the mark. Single-byte encodings
 * cannot be told apart, so they fail with the first invalid byte and its line.
 */
export function decodeText(bytes: Uint8Array): Decoded<string> {
  const encoding = encodingOf(bytes);
  const refuse = (cause: string) => ({ ...failure(`${cause}; save it as UTF-8`), line: 1 });
  const [first, second, third, fourth] = bytes;
  if (encoding === "utf-8" ? first === 0 || second === 0 : third === 0 && fourth === 0)
    return refuse("the file looks like UTF-32, or UTF-16 without a byte order mark");
  try {
    return success(new TextDecoder(encoding, { fatal: true }).decode(bytes));
  } catch {
    if (encoding === "utf-8") return findInvalidByte(bytes);
    return refuse("the file starts as UTF-16, but is damaged");
  }
}

/** Converts a text file to UTF-8. Returns `bytes` itself if it is UTF-8 already. */
export function toUtf8(bytes: Uint8Array): Decoded<Uint8Array> {
  const text = decodeText(bytes);
  if (!text.ok) return text;
  return success(encodingOf(bytes) === "utf-8" ? bytes : new TextEncoder().encode(text.value));
}

function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

function findInvalidByte(bytes: Uint8Array): Decoded<never> {
  // Valid text survives a round trip, so the first difference is in the first invalid sequence.
  const replaced = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  const encoded = new TextEncoder().encode(replaced);
  let at = 0;
  while (at < bytes.length && bytes[at] === encoded[at]) at += 1;
  while (((encoded[at] ?? 0) & 0xc0) === 0x80) at -= 1;
  let line = 1;
  for (const byte of bytes.subarray(0, at)) if (byte === LINE_FEED) line += 1;
  const byte = bytes[at] ?? 0;
  const character = byte === 0xa0 ? "a no-break space" : `"${String.fromCharCode(byte)}"`;
  const guess = byte >= 0xa0 ? ` (${character} in Latin-1)` : "";
  const hex = byte.toString(16).toUpperCase();
  return { ...failure(`byte 0x${hex}${guess} is not UTF-8; save the file as UTF-8`), line };
}
