/** The domains in the policies of a host's guests. */
import type { NameDemand } from "@ringwall/domain-names";
import { MAX_PATTERNS, patternsOf } from "@ringwall/host-table";
import { memoize } from "@ringwall/wire";
import type { GuestTable } from "../guest-backend.ts";
import type { GuestBody } from "../guest-body.ts";
import { guestRules } from "./body-rules.ts";

const bodyPatterns = memoize((body: GuestBody): readonly string[] =>
  patternsOf(Array.from(guestRules(body).values(), ({ rule }) => rule)),
);

/**
 * Returns the demand of a table, given all its bodies. Patterns beyond the limit are omitted: refusing
 * their body would keep its denials and quarantines out too. `installed` patterns keep their place,
 * and the bodies with the fewest patterns come next.
 */
export function guestDemand(
  { bindings }: GuestTable,
  bodies: readonly GuestBody[],
  installed: readonly string[] = [],
): NameDemand {
  const [clients, otherGuests]: [string[], string[]] = [[], []];
  for (const [address, { rules }] of bindings) {
    const hasDomains = typeof rules === "object" && bodyPatterns(rules).length > 0;
    (hasDomains ? clients : otherGuests).push(address);
  }
  const lists = bodies.map(bodyPatterns).sort((a, b) => a.length - b.length);
  const wanted = new Set(lists.flat());
  const patterns = [...new Set([...installed.filter((pattern) => wanted.has(pattern)), ...wanted])];
  const omitted = patterns.splice(MAX_PATTERNS).sort();
  return {
    patterns: patterns.sort(),
    clients,
    otherGuests,
    ...(omitted.length > 0 && { omitted }),
  };
}
