import { sanitizeControlCharacters } from "@ringwall/basics";

/** Who signed a change, and the unverified name that the signer gave with `--author`. */
interface Authored {
  readonly author: string;
  readonly claimedAuthor: string;
}

/** Formats an author as `ci (for Alice)`. The verified name always comes first. */
export function authorText({ author, claimedAuthor }: Authored): string {
  const hasClaim = claimedAuthor !== "" && claimedAuthor !== author;
  return sanitizeControlCharacters(hasClaim ? `${author} (for ${claimedAuthor})` : author);
}
