import type { PolicyInput } from "./canonical.ts";

/** The highest schema level that this library reads. */
export const SCHEMA_LEVEL = 2;

/** Returns the schema level that a reader of this policy needs: 2 with ordered rules, else 1. */
export function schemaLevelOf(policy: PolicyInput | undefined): number {
  return hasOrderedRules(policy) ? 2 : 1;
}

/** False if the policy only allows inbound TCP, UDP and ICMP, so that its rules have no order. */
export function hasOrderedRules(policy: PolicyInput | undefined): boolean {
  return (policy?.orderedRules?.length ?? 0) > 0;
}
