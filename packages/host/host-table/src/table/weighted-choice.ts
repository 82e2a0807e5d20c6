import type { Chain } from "@ringwall/nftables";

/** Largest modulus of nft's number generator. */
const MODULUS_LIMIT = 0xffff_ffff;
/** The most rules in one chain. A connection passes half of them on average. */
const MAX_RULES = 32;

/** An nft statement, and how likely it is to be chosen. */
export interface Option {
  readonly statement: string;
  readonly weight: number;
}

/**
 * Returns the chain `name`, after the chains that it leads to. It runs exactly one of the options, each with
 * a probability proportional to its weight. A map would need one draw only, but an anonymous map crashes
 * older nft programs on the host: see `declaration` in script.ts.
 */
export function weightedChoice(name: string, options: readonly Option[]): Chain[] {
  if (options.length <= MAX_RULES) return [{ name, hook: "", rules: draws(options) }];
  const size = Math.max(MAX_RULES, Math.ceil(options.length / MAX_RULES));
  const parts = Array.from({ length: Math.ceil(options.length / size) }, (_, at) => ({
    name: `${name}_${at}`,
    options: options.slice(at * size, (at + 1) * size),
  }));
  const jumps = parts.map((part) => ({
    statement: `goto ${part.name}`,
    weight: sumOf(part.options),
  }));
  return [
    ...parts.flatMap((part) => weightedChoice(part.name, part.options)),
    ...weightedChoice(name, jumps),
  ];
}

/** Every rule draws against the sum of the weights that are left, and the last rule always matches. */
function draws(given: readonly Option[]): string[] {
  const options = scaled(given);
  let left = sumOf(options);
  return options.map(({ statement, weight }) => {
    const draw = weight === left ? "" : `numgen random mod ${left} < ${weight} `;
    left -= weight;
    return `${draw}${statement}`;
  });
}

/** Scales weights down so that their sum fits `MODULUS_LIMIT`. Every weight stays at least 1. */
function scaled(options: readonly Option[]): readonly Option[] {
  const sum = sumOf(options);
  if (sum <= MODULUS_LIMIT) return options;
  const factor = (MODULUS_LIMIT - options.length) / sum;
  return options.map((each) => ({
    ...each,
    weight: Math.max(1, Math.floor(each.weight * factor)),
  }));
}

function sumOf(options: readonly Option[]): number {
  return options.reduce((sum, { weight }) => sum + weight, 0);
}
