import { randomBytes } from "node:crypto";

/** A numbered marker appended to a transaction, so that it can be recognized in `nft monitor`. */
export interface Signature {
  readonly number: number;
  /**
   * Adds and deletes a chain, so the table is unchanged and no saved ruleset contains the marker.
   */
  readonly script: string;
}

/**
 * True for the name of a marker's chain. A dump can show that chain while its transaction is being
 * prepared, because deleting a new object marks it as active in the current generation
 * (`nft_deactivate_next` in the kernel's include/net/netfilter/nf_tables.h).
 */
export function isSignatureChain(name: string): boolean {
  return /^by_[0-9a-f]{6}_\d+$/.test(name);
}

/**
 * Generates and recognizes the markers of one agent's transactions. Process ids would not work: in
 * a container, the kernel reports a different pid for nft than the agent sees.
 */
export class Signatures {
  readonly #prefix = `by_${randomBytes(3).toString("hex")}_`;
  readonly #table: string;
  readonly #line: RegExp;
  #counter = 0;

  constructor(table: string) {
    this.#table = table;
    this.#line = new RegExp(`^add chain ${table} ${this.#prefix}(\\d+)`);
  }

  /** Returns a new, unique signature. */
  next(): Signature {
    this.#counter += 1;
    const chain = `chain ${this.#table} ${this.#prefix}${this.#counter}`;
    return { number: this.#counter, script: `add ${chain}\ndelete ${chain}\n` };
  }

  /**
   * Returns the signature number in a line of monitor output, or undefined if the line has none of
   * this agent's.
   */
  read(line: string): number | undefined {
    const digits = this.#line.exec(line)?.[1];
    return digits === undefined ? undefined : Number(digits);
  }
}
