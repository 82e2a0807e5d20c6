/** The domains in the policies of a host's guests. */
import type { NameDemand } from "@ringwall/domain-names";
import { type BodyDigest, memoize } from "@ringwall/wire";
import { describeExcess, MAX_PATTERNS, patternsOf } from "../../nftables/name-demand.ts";
import type { GuestBody } from "../guest.ts";
import type { GuestTable } from "../guest-backend.ts";
import { guestRules } from "./body-rules.ts";

const bodyPatterns = memoize((body: GuestBody): readonly string[] =>
  patternsOf(Array.from(guestRules(body).values(), ({ rule }) => rule)),
);

/** Returns the demand of a table, given all its bodies. */
export function guestDemand({ bindings }: GuestTable, bodies: readonly GuestBody[]): NameDemand {
  const [clients, otherGuests]: [string[], string[]] = [[], []];
  for (const [address, { rules }] of bindings) {
    const hasDomains = typeof rules === "object" && bodyPatterns(rules).length > 0;
    (hasDomains ? clients : otherGuests).push(address);
  }
  return { patterns: [...new Set(bodies.flatMap(bodyPatterns))].sort(), clients, otherGuests };
}

/**
 * Returns the bodies whose patterns do not fit beside the host's, with the reason. A body that needs only
 * `installed` patterns always fits. The others take the remaining room, the smallest first.
 */
export function findExcess(
  bodies: readonly GuestBody[],
  hostPatterns: readonly string[] = [],
  installed: readonly string[] = [],
): Map<BodyDigest, string> {
  const known = new Set([...hostPatterns, ...installed]);
  const isKnown = (body: GuestBody) => bodyPatterns(body).every((pattern) => known.has(pattern));
  const taken = new Set([...hostPatterns, ...bodies.filter(isKnown).flatMap(bodyPatterns)]);
  const growing = bodies.filter((body) => !isKnown(body));
  const refused = new Map<BodyDigest, string>();
  for (const body of growing.sort((a, b) => bodyPatterns(a).length - bodyPatterns(b).length)) {
    const added = bodyPatterns(body).filter((pattern) => !taken.has(pattern));
    const count = taken.size + added.length;
    if (count > MAX_PATTERNS) refused.set(body.digest, describeExcess(count));
    else for (const pattern of added) taken.add(pattern);
  }
  return refused;
}
