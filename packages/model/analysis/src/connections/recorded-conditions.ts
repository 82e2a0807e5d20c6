import { MAX_NAMES_PER_FLOW, patternsOfDomain } from "@ringwall/addresses";
import type { RuleDirection } from "@ringwall/wire";
import type { ComparedFleet } from "./compared-fleet.ts";
import { matchesCondition } from "./conditions.ts";

/** An interface or a name, as in conditions.ts. Undefined stands for one that no rule matches. */
export type Condition = string | undefined;

const NONE: readonly Condition[] = [undefined];

/**
 * The conditions that a profile's flows may have met. A flow records no interface, and may have no
 * name or several, so it is evaluated once for each possibility.
 */
export class RecordedConditions {
  /** For each pattern, the first one that matches the same rules on both sides of the change. */
  readonly #representatives = new Map<string, string>();
  readonly #all: readonly Condition[];
  readonly #former: readonly Condition[];

  constructor({ before, after }: ComparedFleet, profile: number, direction: RuleDirection) {
    const former = before.patterns(profile, direction);
    const rules = [before, after].flatMap((side) => side.rulesOf(profile, direction));
    const byRules = new Map<string, string>();
    for (const pattern of new Set([...former, ...after.patterns(profile, direction)])) {
      const key = rules.map((rule) => Number(matchesCondition(rule, pattern))).join("");
      const first = byRules.get(key) ?? pattern;
      byRules.set(key, first);
      this.#representatives.set(pattern, first);
    }
    this.#all = [undefined, ...byRules.values()];
    this.#former = [...new Set(former.map((each) => this.#representatives.get(each)))];
  }

  /** True if no rule has a condition. */
  get isEmpty(): boolean {
    return this.#representatives.size === 0;
  }

  /** Returns the condition of each recorded name. Without names, returns all, starting with none. */
  of(names: readonly string[] | undefined): readonly Condition[] {
    if (this.isEmpty) return NONE;
    if (names === undefined) return this.#all;
    return names.map((name) =>
      patternsOfDomain(name)
        .map((each) => this.#representatives.get(each))
        .find(Boolean),
    );
  }

  /** Returns the conditions before the change that a name may have met for which the flow had no room. */
  omitted(names: readonly string[] | undefined): readonly Condition[] {
    return names?.length === MAX_NAMES_PER_FLOW ? this.#former : [];
  }
}
