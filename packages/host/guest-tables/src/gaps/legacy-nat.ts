/** Finds the NAT table of legacy iptables, and parses the source NAT rules that `iptables-legacy-save` prints. */

import type { ReadHostFile } from "@ringwall/host-network";
import { type Family, HARMLESS_TARGETS } from "@ringwall/nftables";
import {
  addressMatch,
  type NatAction,
  type NatHook,
  type NatMatch,
  type NatRule,
} from "./nat-rules.ts";
import { assumedTranslation, NAT_TARGETS } from "./nft-nat.ts";

/** An option, with its negation and its first value. */
const OPTION = /(! )?(-[\w-]+)(?: ("(?:\\.|[^"\\])*"|[^\s!-]\S*))?/g;

/** Returns the POSTROUTING chain of a `nat` table. A chain is parsed once a guest reaches it. */
export function parseLegacyHook(family: Family, saved: string): NatHook {
  const lines = new Map<string, string[]>();
  for (const [, chain = "", rule = ""] of saved.matchAll(/^-A (\S+) (.*)$/gm)) {
    if (!lines.has(chain)) lines.set(chain, []);
    lines.get(chain)?.push(rule);
  }
  const chains = new Set(Array.from(saved.matchAll(/^:(\S+) /gm), ([, chain]) => chain));
  const cache = new Map<string, readonly NatRule[]>();
  const rulesOf = async (chain: string) => {
    const rules =
      cache.get(chain) ?? (lines.get(chain) ?? []).flatMap((line) => parseRule(line, chains));
    cache.set(chain, rules);
    return rules;
  };
  return { family, chain: "POSTROUTING", rulesOf };
}

function parseRule(line: string, chains: ReadonlySet<unknown>): NatRule[] {
  const matches: NatMatch[] = [];
  for (const [, negation, option = "", value = ""] of line.matchAll(OPTION)) {
    if (option === "-j") {
      const action = parseTarget(value);
      const isKnown = action.kind !== "jump" || chains.has(value) || HARMLESS_TARGETS.has(value);
      return [isKnown ? { matches, action } : assumedTranslation(matches)];
    }
    if (option === "-g") return [{ matches, action: { kind: "goto", chain: value } }];
    if (option === "-m" || option === "--comment") continue;
    matches.push(parseMatch(option, value, negation !== undefined));
  }
  return [];
}

/** A harmless target, such as LOG, acts like a jump to an empty chain. */
function parseTarget(target: string): NatAction {
  if (NAT_TARGETS.has(target)) return { kind: "translate" };
  if (target === "ACCEPT") return { kind: "accept" };
  return target === "RETURN" ? { kind: "return" } : { kind: "jump", chain: target };
}

function parseMatch(option: string, value: string, isNegated: boolean): NatMatch {
  if (option === "-s") return addressMatch("source", [value], isNegated);
  if (option === "-d") return addressMatch("destination", [value], isNegated);
  if (option === "-o") return { field: "output", values: [value.replace(/\+$/, "*")], isNegated };
  if (option === "--mark") {
    return { field: "special", isNegated: isNegated === (Number.parseInt(value, 16) !== 0) };
  }
  const isSpecial = /^--(src-type LOCAL|dst-type LOCAL|ctstate DNAT)$/.test(`${option} ${value}`);
  return isSpecial ? { field: "special", isNegated } : { field: "unknown" };
}

/** Finds out whether legacy iptables has a NAT table. Only root can read the list of its tables. */
export async function findLegacyNat(
  read: ReadHostFile,
  family: Family,
): Promise<"present" | "absent" | "unknown"> {
  const tables = await read(`/proc/net/${family}_tables_names`);
  if (tables !== undefined) return /^nat$/m.test(tables) ? "present" : "absent";
  const module = await read(`/sys/module/${family}table_nat/initstate`);
  return module === undefined ? "absent" : "unknown";
}
