/**
 * The rendered id of a quarantine's deny rule has a prefix, by which agents recognize the rule.
 * Authored ids are UUIDs, so no other rule can have one. A field would need a higher schema level.
 */

/** `self` isolates the workload that has the rule. `peer` denies a quarantined workload. */
export type QuarantineRole = "self" | "peer";

const PREFIXES = { self: "quarantine-self:", peer: "quarantine-peer:" } as const;

/** Returns the role of a rendered rule, or undefined if it is not a quarantine's deny rule. */
export function quarantineRole({ id }: { readonly id: string }): QuarantineRole | undefined {
  if (id.startsWith(PREFIXES.self)) return "self";
  return id.startsWith(PREFIXES.peer) ? "peer" : undefined;
}

/** Adds the prefix of a role, if there is one, to a rule's id. */
export function withQuarantineRole(id: string, role: QuarantineRole | undefined): string {
  return role === undefined ? id : PREFIXES[role] + id;
}

/** Removes the prefix of any role from a rule's id. */
export function withoutQuarantineRole(id: string): string {
  const role = quarantineRole({ id });
  return role === undefined ? id : id.slice(PREFIXES[role].length);
}
