import { hash } from "node:crypto";
import { type ChainLink, readChain, type StoredChain, writeChain } from "@ringwall/streams";
import type { RegistrarContext } from "../context.ts";
import type { StoredOwner } from "../registry/stored-workload.ts";

/**
 * A partition's chain of takeovers. Each OWNER record continues the chain of the record that it
 * replaces, whichever instance wrote that one, so no takeover that a reader has seen goes missing.
 */
export class OwnerChain {
  readonly #context: RegistrarContext;
  #links: readonly ChainLink[] = [];
  /** The revision of the OWNER record that `#links` is from. */
  #revision = 0;
  #isTakeoverDue = false;

  constructor(context: RegistrarContext) {
    this.#context = context;
  }

  /** Starts from the stored record, which may belong to another history than the known chain. */
  reset(stored: StoredOwner | undefined): void {
    this.#links = [];
    this.#revision = 0;
    if (stored !== undefined) this.follow(stored.owner, Number(stored.place.revision));
    this.markTakeoverDue();
  }

  /** Makes the next record a takeover. */
  markTakeoverDue(): void {
    this.#isTakeoverDue = true;
  }

  /** Call for each OWNER record that is read or written. */
  follow(stored: StoredChain, revision: number): void {
    if (revision <= this.#revision) return;
    this.#links = readChain(stored, revision);
    this.#revision = revision;
  }

  /** Returns the chain for the next record. */
  next(): StoredChain {
    const isTakeover = this.#isTakeoverDue || this.#links.length === 0;
    this.#isTakeoverDue = false;
    return writeChain(this.#links, isTakeover ? this.#newId() : undefined);
  }

  /** A random number would repeat in a process that was restored from a snapshot of its memory. */
  #newId(): number {
    const { wallMs, monotonicMs } = this.#context.moment();
    const seed = `${this.#context.nextWrite()} ${wallMs} ${monotonicMs}`;
    return Number.parseInt(hash("sha256", seed).slice(0, 8), 16);
  }
}
