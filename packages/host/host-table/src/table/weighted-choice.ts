import { hash } from "node:crypto";
import type { Chain } from "@ringwall/nftables";

/** Largest modulus of nft's number generator and hash. */
const MODULUS_LIMIT = 0xffff_ffff;
/** The most rules in one chain. A connection passes half of them on average. */
const MAX_RULES = 32;

/** An nft statement, and how likely it is to be chosen. */
export interface Option {
  readonly statement: string;
  readonly weight: number;
  /** Tells it from the other options, and from those of the chains that it leads to. */
  readonly key: string;
}

/** Returns an nft expression for a number below `modulus`, which decides about the option with this key. */
export type Draw = (modulus: number, key: string) => string;

/** Draws a new random number for each connection. */
export const RANDOM_DRAW: Draw = (modulus) => `numgen random mod ${modulus}`;

/**
 * Draws the same numbers for one UDP socket each time. kube-proxy deletes the UDP flows to endpoints that
 * it does not know, so random draws would move every socket away from a canary. Each option has a seed of
 * its own, which makes its draw independent of the others.
 */
export function socketDraw(family: "ip" | "ip6"): Draw {
  return (modulus, key) =>
    `jhash ${family} saddr . udp sport mod ${modulus} seed 0x${hash("sha256", key).slice(0, 8)}`;
}

/**
 * Returns the chain `name`, after the chains that it leads to. It runs exactly one of the options, each with
 * a probability proportional to its weight. A map would need one draw only, but an anonymous map crashes
 * older nft programs on the host: see `declaration` in script.ts.
 */
export function weightedChoice(name: string, options: readonly Option[], draw: Draw): Chain[] {
  if (options.length <= MAX_RULES) return [{ name, hook: "", rules: draws(options, draw) }];
  const size = Math.max(MAX_RULES, Math.ceil(options.length / MAX_RULES));
  const parts = Array.from({ length: Math.ceil(options.length / size) }, (_, at) => ({
    name: `${name}_${at}`,
    options: options.slice(at * size, (at + 1) * size),
  }));
  const jumps = parts.map((part) => ({
    statement: `goto ${part.name}`,
    weight: sumOf(part.options),
    key: `${part.options.length} from ${part.options[0]?.key}`,
  }));
  return [
    ...parts.flatMap((part) => weightedChoice(part.name, part.options, draw)),
    ...weightedChoice(name, jumps, draw),
  ];
}

/** Every rule draws against the sum of the weights that are left, and the last rule always matches. */
function draws(given: readonly Option[], draw: Draw): string[] {
  const options = scaled(given);
  let left = sumOf(options);
  return options.map(({ statement, weight, key }) => {
    const condition = weight === left ? "" : `${draw(left, key)} < ${weight} `;
    left -= weight;
    return `${condition}${statement}`;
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
