import { type Failure, failure, type Success, success } from "@ringwall/basics";

/** The result of decoding a file. A failure names the line, from 1. */
export type Decoded<Value> = Success<Value> | (Failure & { readonly line: number });

type Encoding = "utf-8" | "utf-16le" | "utf-16be" | "utf-32le" | "utf-32be";

const LINE_FEED = 0x0a;
const BOM = /^\ufeff/;

/**
 * Decodes UTF-8, UTF-16 or UTF-32 and removes a byte order mark. Single-byte encodings cannot be
 * told apart, so they fail with the first invalid byte and its line.
 */
export function decodeText(bytes: Uint8Array): Decoded<string> {
  const encoding = detectEncoding(bytes);
  const text = decode(bytes, encoding);
  if (text !== undefined) return success(text.replace(BOM, ""));
  if (encoding === "utf-8") return findInvalidByte(bytes);
  const name = encoding.slice(0, 6).toUpperCase();
  return { ...failure(`the file starts as ${name}, but is damaged; save it as UTF-8`), line: 1 };
}

/** Converts a text file to UTF-8. Returns `bytes` itself if it is UTF-8 already. */
export function toUtf8(bytes: Uint8Array): Decoded<Uint8Array> {
  const text = decodeText(bytes);
  if (!text.ok) return text;
  return success(detectEncoding(bytes) === "utf-8" ? bytes : new TextEncoder().encode(text.value));
}

/** Uses the byte order mark, or else the zero bytes of an ASCII character (YAML 1.2.2, 5.2). */
function detectEncoding([a, b, c, d]: Uint8Array): Encoding {
  if (a === 0 && b === 0) return "utf-32be";
  const isLittleEndian = (a === 0xff && b === 0xfe) || b === 0;
  if (isLittleEndian) return c === 0 && d === 0 ? "utf-32le" : "utf-16le";
  return (a === 0xfe && b === 0xff) || a === 0 ? "utf-16be" : "utf-8";
}

function decode(bytes: Uint8Array, encoding: Encoding): string | undefined {
  try {
    return encoding.startsWith("utf-32")
      ? decodeUtf32(bytes, encoding === "utf-32le")
      : new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** `TextDecoder` has no UTF-32. Throws RangeError for a truncated or invalid character. */
function decodeUtf32(bytes: Uint8Array, isLittleEndian: boolean): string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let text = "";
  for (let at = 0; at < bytes.length; at += 4) {
    text += String.fromCodePoint(view.getUint32(at, isLittleEndian));
  }
  return text;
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
