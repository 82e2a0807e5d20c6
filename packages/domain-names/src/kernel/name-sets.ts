/** The parts of a policy table that hold learned addresses. */
import { type Chain, type DynamicSet, FAMILIES, type Family } from "@ringwall/nftables";
import { MAX_ADDRESSES_PER_PATTERN } from "../limits.ts";
import { COMMAND_MARK, FIELDS, OPERATIONS, patternKey } from "./commands.ts";

export function nameSetName(pattern: string, family: Family): string {
  return `name${family === "ip" ? 4 : 6}_${patternKey(pattern)}`;
}

/** Returns the sets of the patterns. A deleted element takes up room until the kernel collects it. */
export function nameSets(patterns: readonly string[]): DynamicSet[] {
  return patterns.flatMap((pattern) =>
    FAMILIES.map((family) => {
      const name = nameSetName(pattern, family);
      const declaration = `set ${name} { typeof ${family} saddr; size ${4 * MAX_ADDRESSES_PER_PATTERN}; flags dynamic,timeout; timeout 1d; }`;
      return { name, declaration };
    }),
  );
}

/** Returns the chains that execute the agent's commands on the sets, or none without patterns. */
export function learningChains(patterns: readonly string[]): Chain[] {
  if (patterns.length === 0) return [];
  const rules = patterns.flatMap((pattern) =>
    FAMILIES.flatMap((family) => {
      const match = `${FIELDS.pattern} 0x${patternKey(pattern)} ${FIELDS.operation}`;
      const element = `@${nameSetName(pattern, family)} { ${family} daddr }`;
      return [
        `${match} ${OPERATIONS.add} update ${element} comment "learn"`,
        `${match} ${OPERATIONS.remove} delete ${element} comment "forget"`,
      ];
    }),
  );
  return [
    {
      name: "learn_names",
      hook: "type filter hook output priority -355; policy accept;",
      rules: [`meta mark != ${COMMAND_MARK} accept comment "not a command"`, ...rules],
    },
  ];
}
