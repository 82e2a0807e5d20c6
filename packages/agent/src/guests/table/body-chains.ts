/** Compiles one body to chains that are named after their content, so equal rules share them. */
import { createHash } from "node:crypto";
import { type EnforcementMode, RuleAction } from "@ringwall/wire";
import { loadGuardRules } from "../../nftables/load-guard.ts";
import { joinRule } from "../../nftables/protocol-match.ts";
import { tieredPath } from "../../nftables/rule-chains.ts";
import type { Chain } from "../../nftables/ruleset.ts";
import type { GuestBody } from "../guest.ts";
import { bodyRules, type GuestRule } from "./body-rules.ts";
import { bodyPrologue, deniedChain } from "./fixed-chains.ts";
import type { Direction } from "./hooks.ts";
import type { SharedSets } from "./shared-sets.ts";

/** The chains of one direction. They never change: other rules get other chains. */
export interface DirectionChains {
  /** The chain to which a guest's address leads. */
  readonly entry: string;
  readonly chains: readonly Chain[];
}

/** A compiled body. */
export type BodyChains = Readonly<Record<Direction, DirectionChains>>;

const HASH_LENGTH = 24;

/** The last compilation of each body, and the names of the sets that it used. */
const compiled = new WeakMap<GuestBody, { readonly sets: string; readonly chains: BodyChains }>();

/** Compiles a body whose rules all have a set. Throws AgentError `policy-not-expressible`. */
export function compileBody(body: GuestBody, sets: SharedSets): BodyChains {
  const rules = [...bodyRules(body).values()];
  const numbers = rules.map(({ setKey }) => sets.byKey.get(setKey)?.number).join();
  const known = compiled.get(body);
  if (known?.sets === numbers) return known.chains;
  const of = (direction: Direction) => {
    const own = rules.filter((rule) => rule.direction === direction);
    return compileDirection(direction, body.policy.mode, own, sets);
  };
  const chains = { outbound: of("outbound"), inbound: of("inbound") };
  compiled.set(body, { sets: numbers, chains });
  return chains;
}

function compileDirection(
  direction: Direction,
  mode: EnforcementMode,
  rules: readonly GuestRule[],
  sets: SharedSets,
): DirectionChains {
  const denied = deniedChain(direction, mode);
  const field = direction === "outbound" ? "daddr" : "saddr";
  const matched = rules.map(({ rule, setKey }) => ({
    rule,
    matches: (sets.byKey.get(setKey)?.parts ?? []).flatMap(({ family, name }) =>
      rule.matches[family].map((match) => joinRule(`${family} ${field} @${name}`, match)),
    ),
  }));
  const content = matched.map(({ rule, matches }) => [rule.tier, rule.action, rule.id, matches]);
  const hash = createHash("sha256")
    .update(JSON.stringify([mode, content]))
    .digest("hex");
  const entry = `rules_${direction}_${hash.slice(0, HASH_LENGTH)}`;
  const path = { rules: entry, denied };
  const hasDenyOrPass = rules.some(({ rule }) => rule.action !== RuleAction.ALLOW);
  const guard = hasDenyOrPass ? loadGuardRules(path) : [];
  const builder = tieredPath(path, [...bodyPrologue(direction), ...guard]);
  // Rule number 0 starts no section. Sections only help chains that are rewritten.
  for (const { rule, matches } of matched) matches.forEach(builder.begin(rule, 0));
  // The base chain accepts an outbound packet that no rule decides.
  const last = direction === "inbound" ? [`goto ${denied} comment "no rule"`] : [];
  const chains = builder
    .chains()
    .map((chain) =>
      chain.name === entry ? { ...chain, rules: [...chain.rules, ...last] } : chain,
    );
  return { entry, chains };
}
