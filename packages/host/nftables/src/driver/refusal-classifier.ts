import { AgentError } from "@ringwall/basics";
import type { NftResponse } from "./nftables-session.ts";

/** Minimum time between two refusals of a body before it is final, so that transient errors can clear. */
export const REFUSAL_CONFIRM_MS = 5000;

/** Number of earlier refusals that are remembered besides those of the latest error. */
const MAX_EARLIER_REFUSALS = 8;

/**
 * Decides whether an nft error is caused by a policy or by the host. A refusal is final only if
 * nft currently accepts a table with no policy rules, and first refused the same body at least
 * `REFUSAL_CONFIRM_MS` ago.
 */
export class RefusalClassifier {
  readonly #probe: () => Promise<NftResponse>;
  #sinceMs = new Map<string, number>();

  /** `probe` has nft check a table with no policy rules. */
  constructor(probe: () => Promise<NftResponse>) {
    this.#probe = probe;
  }

  /** False while `recordAccepted` has nothing to clear. */
  get hasSuspects(): boolean {
    return this.#sinceMs.size > 0;
  }

  /** Records that the host accepted a body, which clears any earlier refusal. */
  recordAccepted(key: string): void {
    this.#sinceMs.delete(key);
  }

  /**
   * Classifies nft's error output. `blame` finds the bodies that nft rejects, each with a key that
   * is the same on a retry. Returns those whose refusal is final. If there are none, it rejects with
   * `backend-unavailable`, and the caller should retry.
   */
  async confirm<Suspect extends { readonly key: string }>(
    errorText: string,
    blame: () => readonly Suspect[] | Promise<readonly Suspect[]>,
  ): Promise<readonly Suspect[]> {
    const probe = await this.#probe();
    if (!probe.ok) {
      const message = `nft rejects even a known-good ruleset: ${probe.errorText}`;
      throw new AgentError("backend-unavailable", message);
    }
    const suspects = await blame();
    const nowMs = performance.now();
    const sinceMs = (key: string) => this.#sinceMs.get(key) ?? nowMs;
    this.#sinceMs = new Map([
      ...[...this.#sinceMs].slice(-MAX_EARLIER_REFUSALS),
      ...suspects.map(({ key }) => [key, sinceMs(key)] as const),
    ]);
    const final = suspects.filter(({ key }) => nowMs - sinceMs(key) >= REFUSAL_CONFIRM_MS);
    if (final.length > 0) return final;
    const message = `nft rejected the ruleset; retrying in case the error is transient: ${errorText}`;
    throw new AgentError("backend-unavailable", message);
  }
}
