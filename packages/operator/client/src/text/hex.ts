import { toHex } from "@ringwall/wire";

/** Abbreviates a commit id or policy digest to its first twelve hex digits. */
export function shortHex(bytes: Uint8Array): string {
  return toHex(bytes).slice(0, 12);
}
