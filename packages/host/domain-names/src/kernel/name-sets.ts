/** The parts of a policy table that hold learned addresses. */
import {
  baseChain,
  type Chain,
  type DynamicSet,
  FAMILIES,
  type Family,
  regularChain,
} from "@ringwall/nftables";
import { COMMAND_MARK, FIELDS, OPERATIONS, patternKey } from "./commands.ts";

const DIGITS = [..."0123456789abcdef"];

export function nameSetName(pattern: string, family: Family): string {
  return `name${family === "ip" ? 4 : 6}_${patternKey(pattern)}`;
}

/**
 * Leaves room for deleted elements, which count until the kernel collects them. The kernel allocates
 * buckets for the low 16 bits of the size (`nelem_hint` in `nft_rhash_init`), so an empty set of
 * half this size would take 1 MiB.
 */
const SET_SIZE = 65_536;

/** Returns the sets of the patterns. */
export function nameSets(patterns: readonly string[]): DynamicSet[] {
  return patterns.flatMap((pattern) =>
    FAMILIES.map((family) => {
      const name = nameSetName(pattern, family);
      const declaration = `set ${name} { typeof ${family} saddr; size ${SET_SIZE}; flags dynamic,timeout; timeout 1d; }`;
      return { name, declaration };
    }),
  );
}

/** Returns the chains that execute the agent's commands on the sets, or none without patterns. */
export function learningChains(patterns: readonly string[]): Chain[] {
  if (patterns.length === 0) return [];
  if (patterns.length <= DIGITS.length) return [learningChain(patterns.flatMap(commandRules))];
  // Many patterns are divided by the first digit of their key, so that a command passes few rules.
  const firstDigits = patterns.map((pattern) => patternKey(pattern)[0]);
  const rulesOf = (digit: string) =>
    patterns.filter((_, at) => firstDigits[at] === digit).flatMap(commandRules);
  const jumpTo = (digit: string) =>
    `${FIELDS.patternStart} <= 0x${digit}f goto learn_names_${digit} comment "by key"`;
  return [
    ...DIGITS.map((digit) => regularChain(`learn_names_${digit}`, rulesOf(digit))),
    learningChain(DIGITS.map(jumpTo)),
  ];
}

function learningChain(rules: readonly string[]): Chain {
  return baseChain("learn_names", { hook: "output", priority: -355 }, [
    `meta mark != ${COMMAND_MARK} accept comment "not a command"`,
    ...rules,
  ]);
}

function commandRules(pattern: string): string[] {
  const match = `${FIELDS.pattern} 0x${patternKey(pattern)} ${FIELDS.operation}`;
  return FAMILIES.flatMap((family) => {
    const element = `@${nameSetName(pattern, family)} { ${family} daddr }`;
    return [
      `${match} ${OPERATIONS.add} update ${element} comment "learn"`,
      `${match} ${OPERATIONS.remove} delete ${element} comment "forget"`,
    ];
  });
}
