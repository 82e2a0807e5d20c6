import { randomBytes } from "node:crypto";
import { TABLE } from "../nftables/ruleset.ts";

/** What a transaction ends with, so that a monitor tells of it by its number. */
export interface Signature {
  readonly number: number;
  /** Makes a chain and deletes it: the table stays as it is, and no saved ruleset has it. */
  readonly script: string;
}

/**
 * Signatures of one agent's transactions. Process ids would not do: in a container the kernel names nft by
 * another one than the agent knows.
 */
export class Signatures {
  readonly #prefix = `by_${randomBytes(3).toString("hex")}_`;
  readonly #line = new RegExp(`^add chain ${TABLE} ${this.#prefix}(\\d+)`);
  #given = 0;

  /** One that was never given. */
  next(): Signature {
    this.#given += 1;
    const chain = `chain ${TABLE} ${this.#prefix}${this.#given}`;
    return { number: this.#given, script: `add ${chain}\ndelete ${chain}\n` };
  }

  /** The number of the one that a line of a monitor tells of; undefined for any other line. */
  read(line: string): number | undefined {
    const digits = this.#line.exec(line)?.[1];
    return digits === undefined ? undefined : Number(digits);
  }
}
