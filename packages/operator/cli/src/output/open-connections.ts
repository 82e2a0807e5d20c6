import type { ConnectionEffect } from "@ringwall/client";

const STAY = "open connections can stay until you restart the program that opened them";

/** Says what becomes of the open connections that a change closes. Empty if it closes none. */
export function openConnectionLines(
  effect: Pick<ConnectionEffect, "closes" | "outbound"> | undefined,
): string[] {
  return effect?.closes.length || effect?.outbound?.closes.length ? [STAY] : [];
}
