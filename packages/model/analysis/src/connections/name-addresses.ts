/** The addresses that a domain name stands for. No analysis resolves a name. */

import { isIpv6, PRIVATE_NETWORKS } from "@ringwall/addresses";
import { containsCidr } from "@ringwall/policy";
import { lengthOf } from "./address-classes.ts";

const GLOBAL_UNICAST = "2000::/3";
/** The prefixes that agents ignore in DNS answers. */
export const NEVER_LEARNED: readonly string[] = [
  "0.0.0.0/8",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "224.0.0.0/4",
  "255.0.0.0/8",
  "::/16",
  "fe80::/10",
  "ff00::/8",
];

/** False for unspecified, loopback, link-local and multicast prefixes, which agents ignore in DNS answers. */
export function isLearnable(prefix: string): boolean {
  return !NEVER_LEARNED.some((outer) => containsCidr(outer, prefix));
}

/** True if a prefix contains a public address. */
export function isPublic(prefix: string): boolean {
  return isLearnable(prefix) && !PRIVATE_NETWORKS.some((outer) => containsCidr(outer, prefix));
}

/**
 * Of the parts into which rules divide all addresses, returns the widest public ones of each IP
 * version. They hold the addresses that no rule singles out.
 */
export function typicalParts(parts: readonly string[]): string[] {
  return [false, true].flatMap((wantsV6) => {
    if (wantsV6 && parts.includes(GLOBAL_UNICAST)) return [GLOBAL_UNICAST];
    const family = parts
      .filter((part) => isIpv6(part) === wantsV6)
      .sort((a, b) => lengthOf(a) - lengthOf(b));
    const widest = family.find(isPublic);
    return family.filter((part) => widest && lengthOf(part) === lengthOf(widest) && isPublic(part));
  });
}
