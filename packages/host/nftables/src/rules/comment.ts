import { createHash } from "node:crypto";

/** Maximum length of an nft comment, in bytes. */
const COMMENT_LIMIT = 128;
const HASH_LENGTH = 16;

/**
 * Converts a name to a safe nft comment. A name that is too long, or has characters that could
 * escape the quoted string, becomes a sanitized prefix plus a hash of the full name, so that
 * distinct names get distinct comments.
 */
export function toNftComment(name: string): string {
  if (name.length <= COMMENT_LIMIT && /^[A-Za-z0-9 ._/:@-]*$/.test(name)) return name;
  const hash = createHash("sha256").update(name).digest("hex").slice(0, HASH_LENGTH);
  const beginning = name.replace(/[^A-Za-z0-9 ._/:@-]/g, "_");
  return `${beginning.slice(0, COMMENT_LIMIT - HASH_LENGTH - 1)}:${hash}`;
}
