import type { ConnectionEffect } from "@ringwall/client";

type ClosedConnections = Pick<ConnectionEffect, "closes" | "outbound" | "guests">;

const STAY = "open connections can stay until you restart the program that opened them";
const CUT = "an agent with --cut-established yes ends those that its host no longer admits";

/** Says what becomes of the open connections that a change closes. Empty if it closes none. */
export function openConnectionLines(effect: ClosedConnections | undefined): string[] {
  const { closes = [], outbound, guests } = effect ?? {};
  if (closes.length === 0 && !outbound?.closes.length) return [];
  // An agent cuts neither outbound connections nor those of its guests.
  const uncut = new Set(guests);
  return closes.some(({ called }) => called.some((id) => !uncut.has(id))) ? [STAY, CUT] : [STAY];
}
