/** The guests that an operator has exempted from the source checks, with `--any-source`. */
import { AgentError } from "@ringwall/basics";
import { deniedCallers, deniedPeers } from "@ringwall/host-table";
import type { GuestBinding } from "../guest-backend.ts";

/** A workload id, or the start of one and `*`. */
const PATTERN = /^[a-z0-9_-]{1,64}\*?$/;

/**
 * Parses the option. With `hasPods`, a pattern must name a whole namespace, because anyone could
 * otherwise choose a namespace that matches. Throws AgentError `option-invalid`.
 */
export function parseAnySource(text: string, hasPods: boolean): readonly string[] {
  const patterns = text.split(/[\s,]+/).filter(Boolean);
  const invalid = patterns.find(
    (each) => !PATTERN.test(each) || (hasPods && !/^[^_]+_/.test(each)),
  );
  if (invalid === undefined) return patterns;
  const expected = hasPods ? "NAMESPACE_POD" : "a workload id";
  const message = `--any-source: "${invalid}" must be ${expected}, and may end in *`;
  throw new AgentError("option-invalid", message);
}

/** True if a pattern names the workload. */
export function matchesAnySource(patterns: readonly string[], workload: string): boolean {
  return patterns.some((pattern) =>
    pattern.endsWith("*") ? workload.startsWith(pattern.slice(0, -1)) : workload === pattern,
  );
}

/** A guest that is quarantined or waits for its policy could otherwise leave under another address. */
export function mayUseAnySource(
  patterns: readonly string[],
  { workload, rules }: GuestBinding,
): boolean {
  if (rules === "closed" || !matchesAnySource(patterns, workload)) return false;
  return rules === "open" || deniedCallers(deniedPeers(rules.policy)).length === 0;
}
