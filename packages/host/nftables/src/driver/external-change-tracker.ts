import { deferred } from "@ringwall/basics";
import type { NftResponse } from "./nftables-session.ts";
import type { Signatures } from "./signatures.ts";

/**
 * Time to wait for the monitor to report a confirming transaction. A slower monitor is not trusted.
 */
const CONFIRM_TIMEOUT_MS = 2000;

/**
 * Tracks a period in which the nftables monitor has reported no change to the agent's table by
 * another process.
 */
export class ExternalChangeTracker {
  readonly #load: (script: string) => Promise<NftResponse>;
  readonly #signatures: Signatures;
  #isUnchanged = true;
  #awaited: { readonly number: number; readonly settle: (isHeard: boolean) => void } | undefined;

  /** `load` runs a transaction as the agent. */
  constructor(load: (script: string) => Promise<NftResponse>, signatures: Signatures) {
    this.#load = load;
    this.#signatures = signatures;
  }

  get isUnchanged(): boolean {
    return this.#isUnchanged;
  }

  /** Ends the period: another process changed the table, or the monitor stopped. */
  end(): void {
    this.#isUnchanged = false;
    this.#awaited?.settle(false);
  }

  /** Records that the monitor reported the transaction with this signature number. */
  observeSignature(number: number): void {
    if (number === this.#awaited?.number) this.#awaited.settle(true);
  }

  /**
   * True if no external change happened before this call. The monitor may lag, so this runs a no-op
   * transaction as a barrier and waits for the monitor to report it.
   */
  async confirm(): Promise<boolean> {
    if (!this.#isUnchanged) return false;
    const { number, script } = this.#signatures.next();
    const { promise: heard, resolve: settle } = deferred<boolean>();
    this.#awaited = { number, settle };
    const answer = await this.#load(script).catch(() => undefined);
    if (answer?.ok !== true) this.end();
    const timer = setTimeout(() => this.end(), CONFIRM_TIMEOUT_MS);
    return heard.finally(() => clearTimeout(timer));
  }
}
