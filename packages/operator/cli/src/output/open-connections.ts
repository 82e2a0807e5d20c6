import type { ConnectionEffect } from "@ringwall/client";

const END = "open connections will end too, unless their host is set to keep them";

/** Says what becomes of the open connections that a change closes. Empty if it closes none. */
export function openConnectionLines(
  effect: Pick<ConnectionEffect, "closes" | "outbound"> | undefined,
): string[] {
  return effect?.closes.length || effect?.outbound?.closes.length ? [END] : [];
}
