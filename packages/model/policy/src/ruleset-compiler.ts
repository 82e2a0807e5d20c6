import { memoize } from "@ringwall/wire";
import { type CompileContext, compileRuleset, type PolicyRule } from "./compile-ruleset.ts";
import type { Configuration, RulesetSpec } from "./model.ts";

/** Compiles the rulesets of one configuration, each at most once. */
export interface RulesetCompiler extends CompileContext {
  readonly addressGroups: ReadonlyMap<string, readonly string[]>;
  readonly compile: (ruleset: RulesetSpec) => readonly PolicyRule[];
}

export function rulesetCompiler({ services, addressGroups }: Configuration): RulesetCompiler {
  const context = {
    services: new Map(services.map(({ name, entries }) => [name, entries])),
    addressGroups: new Map(addressGroups.map(({ name, cidrs }) => [name, cidrs])),
    ports: new Map(),
  };
  return { ...context, compile: memoize((ruleset) => compileRuleset(ruleset, context)) };
}
