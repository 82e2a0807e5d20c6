/** What the layouts of the flush guards share. `FlushGuard` holds them. */

/** The guards of the host's table, of the guests' table, and of the table for a quarantined host's bridges. */
export const GUARD_TABLES = {
  host: "inet ringwall_guard",
  guests: "inet ringwall_guard_guests",
  bridges: "bridge ringwall_guard",
} as const;

/** True for the name of a guard or of its draft, without a family. */
export function isGuardTable(name: string): boolean {
  return `inet ${name}`.startsWith(GUARD_TABLES.host);
}

/**
 * Returns the first rules of a guard's base chain. Only a connection's first packet goes on, unless it matches
 * one of `labelled`. No label can show whether a table has seen an untracked or invalid packet, so those pass.
 */
export function passLabelled(...labelled: readonly string[]): string[] {
  return [
    'ct status confirmed accept comment "open connection"',
    ...labelled.map((match) => `${match} accept comment "labelled"`),
    'ct state != new accept comment "not a new connection"',
  ];
}
