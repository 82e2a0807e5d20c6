/** What the layouts of the flush guards share. `FlushGuard` holds them. */

/** The guards of the host's table and of the guests' table. */
export const GUARD_TABLES = { host: "inet ringwall_guard", guests: "inet ringwall_guard_guests" };

/** True for the name of a guard or of its draft, without a family. */
export function isGuardTable(name: string): boolean {
  return `inet ${name}`.startsWith(GUARD_TABLES.host);
}

/**
 * The first rules of a guard's base chain. Only a connection's first packet goes on. A label cannot
 * show whether a table has seen an untracked or invalid packet, so those pass.
 */
export const FIRST_PACKETS_ONLY: readonly string[] = [
  'ct status confirmed accept comment "open connection"',
  'ct state != new accept comment "not a new connection"',
];
