import { expandPrefixes } from "@ringwall/addresses";
import { OperatorError } from "@ringwall/basics";

/**
 * Returns the prefixes of an argument that is a netmask or an address range, and any other argument
 * unchanged. Throws OperatorError `usage` for an ambiguous or invalid one.
 */
export function readPrefixes(text: string): string[] {
  const prefixes = expandPrefixes(text) ?? [text];
  if (typeof prefixes === "string") throw new OperatorError("usage", prefixes);
  return prefixes;
}
