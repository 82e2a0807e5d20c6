import { ApiFailure } from "./api-failure.ts";

const MAX_BYTES = 256;

/** Characters that could break a line, drive a terminal or reorder the text next to the name. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Returns the name given with `--author`, made safe to display next to the signer's name. */
export function sanitizeAuthor(name: string): string {
  return name.replace(UNSAFE, " ").trim();
}

/** Returns the `--author` name to store. Throws ApiFailure `too_large`. */
export function readClaimedAuthor(name: string): string {
  const bytes = Buffer.byteLength(name);
  if (bytes > MAX_BYTES) {
    throw new ApiFailure("too_large", `the author has ${bytes} bytes; the limit is ${MAX_BYTES}`);
  }
  return sanitizeAuthor(name);
}
