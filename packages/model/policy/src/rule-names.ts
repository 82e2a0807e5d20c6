/** The domains and interfaces of an authored rule, in the form that a policy holds them. */
import { normalizeDomain } from "@ringwall/addresses";
import { compareBytes } from "@ringwall/byte-order";
import type { RuleSpec } from "./model.ts";

const NONE: readonly string[] = [];

/** Returns the patterns of a rule's `domain` peers: normalized, distinct and in byte order. */
export function domainsOf({ peers }: Pick<RuleSpec, "peers">): readonly string[] {
  let found: Set<string> | undefined;
  for (const { domain } of peers) {
    if (domain !== undefined) found = (found ?? new Set<string>()).add(normalizeDomain(domain));
  }
  return found === undefined ? NONE : [...found].sort(compareBytes);
}

/** Returns a rule's distinct interfaces in byte order, or undefined if it applies to all. */
export function interfacesOf({ interfaces }: RuleSpec): readonly string[] | undefined {
  return interfaces && [...new Set(interfaces)].sort(compareBytes);
}
