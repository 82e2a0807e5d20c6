import { type Chain, formatRule, type Rule, regularChain } from "@ringwall/nftables";

/** Policy rules per section after a full load. Incremental updates keep roughly this size. */
const SECTION_RULES = 16;

/** The rules of a chain without a hook. */
export interface NamedRules {
  readonly name: string;
  readonly rules: readonly Rule[];
}

/**
 * Splits an ordered list of rules into sub-chains called sections. A chain is always replaced
 * whole, so changing a rule costs the length of its section instead of the whole policy. Section
 * boundaries depend on rule numbers, which incremental updates preserve, so adding or removing a
 * rule does not move other sections.
 */
export class Sections {
  readonly #name: string;
  /** The first rules, then a jump to each section. */
  readonly #head: Rule[] = [];
  readonly #sections: NamedRules[] = [];
  #last = this.#head;

  constructor(name: string) {
    this.#name = name;
  }

  /** All chains, with each section before the head chain that jumps to it. */
  get chains(): readonly NamedRules[] {
    return [...this.#sections, { name: this.#name, rules: this.#head }];
  }

  /** Starts the next policy rule, opening a new section if its number is on a boundary. */
  begin(number: number): void {
    if (number === 0 || number % SECTION_RULES !== 0) return;
    const name = `${this.#name}_r${number}`;
    this.#last = [];
    this.#sections.push({ name, rules: this.#last });
    this.#head.push(jumpTo(name));
  }

  /** Starts the next policy rule in the head chain, after the jumps to all earlier sections. */
  beginInHead(): void {
    this.#last = this.#head;
  }

  /** Adds an nft rule for the policy rule that was started last. */
  add(rule: Rule): void {
    this.#last.push(rule);
  }
}

/** Returns the rule that jumps to a chain of policy rules. */
export function jumpTo(chain: string, comment = "rules"): Rule {
  return { terms: [{ kind: "jump", chain }], comment };
}

/** Returns a chain that nft loads. */
export function formatChain({ name, rules }: NamedRules): Chain {
  return regularChain(name, rules.map(formatRule));
}
