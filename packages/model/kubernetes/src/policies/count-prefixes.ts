import { parseIp } from "@ringwall/addresses";
import type { PeerSpec } from "@ringwall/policy";

/**
 * Counts the prefixes that a translated peer has once its exceptions are subtracted. Listing them
 * could block the registrar for seconds, because one exception can yield 128.
 */
export function countPrefixes({ cidr, except = [] }: PeerSpec): number {
  if (cidr === undefined) return 0;
  if (except.length === 0) return 1;
  const root = bitsOf(cidr);
  let count = 1;
  let previous: string | undefined;
  for (const hole of except.map(bitsOf).sort()) {
    if (previous !== undefined && hole.startsWith(previous)) continue;
    // The hole lies in one remaining prefix, and replaces it with one for each further bit.
    const length = previous === undefined ? root.length : commonLength(previous, hole) + 1;
    count += hole.length - length - 1;
    previous = hole;
  }
  return count;
}

function bitsOf(prefix: string): string {
  const [address = "", length] = prefix.split("/");
  const groups = Array.from(parseIp(address) ?? [], (group) => group.toString(2).padStart(16, "0"));
  return groups.join("").slice(0, Number(length));
}

function commonLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}
