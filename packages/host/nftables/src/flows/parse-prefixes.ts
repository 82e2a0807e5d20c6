import { expandPrefixes, normalizeCidr, parseIp, parseLength } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";

/**
 * Parses a comma-separated list of prefixes, addresses and address ranges. Throws AgentError
 * `option-invalid`.
 */
export function parsePrefixes(text: string): readonly string[] {
  const entries = text.split(",").flatMap((entry) => {
    const prefixes = expandPrefixes(entry) ?? [entry];
    if (typeof prefixes === "string") throw new AgentError("option-invalid", prefixes);
    return prefixes.map(normalizeCidr);
  });
  return entries.filter(Boolean).map((entry) => {
    const slash = entry.lastIndexOf("/");
    const groups = parseIp(entry.slice(0, Math.max(slash, 0)));
    if (groups !== undefined && parseLength(entry, slash + 1, groups.length * 16) >= 0)
      return entry;
    throw new AgentError(
      "option-invalid",
      `"${entry}" is not a CIDR prefix such as 203.0.113.0/24`,
    );
  });
}
