import { isDomainPattern, normalizeDomain } from "@ringwall/addresses";

/** Marks a destination as a domain name, so that it cannot be mistaken for a workload. */
export const DOMAIN_PREFIX = "domain:";

/**
 * Returns the normalized name or wildcard pattern in `domain:NAME`, or in a bare name that has a
 * dot. No workload id has one. Returns undefined for any other text.
 */
export function parseNamedDestination(text: string): string | undefined {
  const isMarked = text.startsWith(DOMAIN_PREFIX);
  const name = normalizeDomain(isMarked ? text.slice(DOMAIN_PREFIX.length) : text);
  // A mistyped address such as 10.0.0.1x is not meant as a name.
  return isDomainPattern(name) && (isMarked || /\.[a-z][^.]*$/.test(name)) ? name : undefined;
}
