import { sanitizeControlCharacters } from "@ringwall/basics";

/** Shortens a commit's Git revision to 12 digits, and keeps a suffix such as `-dirty`. */
export function revisionText(revision: string): string {
  return sanitizeControlCharacters(revision.replace(/^([0-9a-f]{12})[0-9a-f]+/, "$1"));
}
