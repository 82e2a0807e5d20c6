import type { PolicyInput } from "./canonical.ts";

/** The highest schema level that this library reads. */
export const SCHEMA_LEVEL = 2;

/** Returns the schema level that a reader of this policy needs: 2 with ordered rules, else 1. */
export function schemaLevelOf(policy: PolicyInput | undefined): number {
  return (policy?.orderedRules?.length ?? 0) > 0 ? 2 : 1;
}
