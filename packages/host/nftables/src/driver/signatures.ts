import { randomBytes } from "node:crypto";
import type { Transaction } from "../table/commands.ts";

/**
 * True for the name of a signature's chain. A dump can show that chain while its transaction is being
 * prepared, because deleting a new object marks it as active in the current generation
 * (`nft_deactivate_next` in the kernel's include/net/netfilter/nf_tables.h).
 */
export function isSignatureChain(name: string): boolean {
  return /^by_[0-9a-f]{6}_\d+$/.test(name);
}

/**
 * Marks and recognizes one agent's transactions. Process ids would not work: in a container, the kernel
 * reports a different pid for nft than the agent sees.
 */
export class Signatures {
  readonly #prefix = `by_${randomBytes(3).toString("hex")}_`;
  #counter = 0;

  /** Returns commands that add and delete a chain, so that no table or saved ruleset keeps the mark. */
  next(): Transaction {
    this.#counter += 1;
    const name = `${this.#prefix}${this.#counter}`;
    return [
      { kind: "chain", verb: "add", name },
      { kind: "chain", verb: "delete", name },
    ];
  }

  isOwn(chain: string): boolean {
    return chain.startsWith(this.#prefix);
  }
}
