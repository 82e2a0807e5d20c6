import { memoize } from "@ringwall/wire";
import {
  type CompileContext,
  compileDependencies,
  compileRuleset,
  type PolicyRule,
} from "./compile-ruleset.ts";
import type { Configuration, RulesetSpec } from "./model.ts";

/** Compiles the rulesets of one configuration, each at most once. */
export interface RulesetCompiler extends CompileContext {
  readonly addressGroups: ReadonlyMap<string, readonly string[]>;
  readonly compile: (ruleset: RulesetSpec) => readonly PolicyRule[];
}

const NO_DEFINITIONS: CompileContext = { services: new Map(), addressGroups: new Map() };

/** The sides of a change share most rulesets. One that names no definition means the same in both. */
const compileAlone = memoize((ruleset: RulesetSpec): readonly PolicyRule[] | null => {
  const { services, addressGroups } = compileDependencies(ruleset);
  return services.length + addressGroups.length === 0
    ? compileRuleset(ruleset, NO_DEFINITIONS)
    : null;
});

export function rulesetCompiler({ services, addressGroups }: Configuration): RulesetCompiler {
  const context = {
    services: new Map(services.map(({ name, entries }) => [name, entries])),
    addressGroups: new Map(addressGroups.map(({ name, cidrs }) => [name, cidrs])),
    ports: new Map(),
  };
  return {
    ...context,
    compile: memoize((ruleset) => compileAlone(ruleset) ?? compileRuleset(ruleset, context)),
  };
}
