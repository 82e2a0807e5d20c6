import { isScalar } from "yaml";

/**
 * Returns a scalar as typed, so that `1.10`, `010` and `True` keep their spelling. Returns
 * undefined for null, maps and lists.
 */
export function scalarText(node: unknown): string | undefined {
  if (!isScalar(node) || node.value === null) return undefined;
  return typeof node.value === "string" ? node.value : node.source;
}
