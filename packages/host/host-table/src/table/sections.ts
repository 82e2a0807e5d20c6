import type { Chain } from "@ringwall/nftables";

/** Policy rules per section after a full load. Incremental updates keep roughly this size. */
const SECTION_RULES = 16;

/**
 * Splits an ordered list of rules into sub-chains called sections. A chain is always replaced
 * whole, so changing a rule costs the length of its section instead of the whole policy. Section
 * boundaries depend on rule numbers, which incremental updates preserve, so adding or removing a
 * rule does not move other sections.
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

  /** All chains, with each section before the head chain that jumps to it. */
  get chains(): readonly Chain[] {
    return [...this.#sections, { name: this.#name, hook: "", rules: this.#head }];
  }

  /** Starts the next policy rule, opening a new section if its number is on a boundary. */
  begin(number: number): void {
    if (number === 0 || number % SECTION_RULES !== 0) return;
    const name = `${this.#name}_r${number}`;
    this.#last = [];
    this.#sections.push({ name, hook: "", rules: this.#last });
    this.#head.push(`jump ${name} comment "rules"`);
  }

  /** Starts the next policy rule in the head chain, after the jumps to all earlier sections. */
  beginInHead(): void {
    this.#last = this.#head;
  }

  /** Adds an nft rule for the policy rule that was started last. */
  add(line: string): void {
    this.#last.push(line);
  }
}
