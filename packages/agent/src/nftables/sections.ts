import type { Chain } from "./ruleset.ts";

/** Rules of a section after a whole load; steps leave about as many. */
const SECTION_RULES = 16;

/**
 * A chain of rules in their order, cut into sections that are chains of their own. A chain is replaced whole,
 * so a changed rule costs what its section is long, and not what the policy is. Where a section begins goes by
 * the numbers of rules, which steps keep: a rule that comes or goes moves no other section.
 */
export class Sections {
  readonly #name: string;
  /** The first rules, then a jump to each section. */
  readonly #head: string[] = [];
  readonly #sections: Chain[] = [];
  #last = this.#head;

  constructor(name: string) {
    this.#name = name;
  }

  /** Each before the one that jumps to it. */
  get chains(): readonly Chain[] {
    return [...this.#sections, { name: this.#name, hook: "", rules: this.#head }];
  }

  /** Begins the next rule of the policy. */
  begin(number: number): void {
    if (number === 0 || number % SECTION_RULES !== 0) return;
    const name = `${this.#name}_r${number}`;
    this.#last = [];
    this.#sections.push({ name, hook: "", rules: this.#last });
    this.#head.push(`jump ${name} comment "rules"`);
  }

  /** Adds a line of the rule that was begun last. */
  add(line: string): void {
    this.#last.push(line);
  }
}
