import { UNSAFE_CHARACTERS } from "@ringwall/basics";
import { ApiFailure } from "./api-failure.ts";

const MAX_BYTES = 256;

/** Returns the name given with `--author`, made safe to display next to the signer's name. */
export function sanitizeAuthor(name: string): string {
  return name.replace(UNSAFE_CHARACTERS, " ").trim();
}

/** Returns the `--author` name to store. Throws ApiFailure `too_large`. */
export function readClaimedAuthor(name: string): string {
  const bytes = Buffer.byteLength(name);
  if (bytes > MAX_BYTES) {
    throw new ApiFailure("too_large", `the author has ${bytes} bytes; the limit is ${MAX_BYTES}`);
  }
  return sanitizeAuthor(name);
}
