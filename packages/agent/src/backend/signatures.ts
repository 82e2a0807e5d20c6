import { randomBytes } from "node:crypto";
import { TABLE } from "../nftables/ruleset.ts";

/** What a transaction ends with, so that a monitor tells of it by its number. */
export interface Signature {
  readonly number: number;
  /** Makes a chain and deletes it: the table stays as it is, and no saved ruleset has it. */
  readonly script: string;
}

/** Signatures of one agent's transactions. Each counts once, because scripts stay behind in a file. */
export class Signatures {
  readonly #prefix = `by_${randomBytes(4).toString("hex")}_`;
  readonly #line = new RegExp(`^add chain ${TABLE} ${this.#prefix}(\\d+)`);
  #given = 0;
  #heard = 0;

  /** One that was never given. Transactions have to run in the order of theirs. */
  next(): Signature {
    this.#given += 1;
    const chain = `chain ${TABLE} ${this.#prefix}${this.#given}`;
    return { number: this.#given, script: `add ${chain}\ndelete ${chain}\n` };
  }

  /** The number that a line of a monitor tells of for the first time; undefined for any other line. */
  hear(line: string): number | undefined {
    const number = Number(this.#line.exec(line)?.[1] ?? 0);
    if (number <= this.#heard || number > this.#given) return undefined;
    this.#heard = number;
    return number;
  }
}
