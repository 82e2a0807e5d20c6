import type { Inputs } from "@ringwall/wire";

/** An agent's claim may move a head up by at most this many versions. */
export const CLAIM_LIMIT = 2 ** 20;

/**
 * True if an operator has accepted the control plane's state since an agent got its policy. The log
 * may then come from a backup of any age, so a claim above `CLAIM_LIMIT` is plausible.
 */
export function predatesAcceptance(claimed: Inputs | undefined, log: Inputs | undefined): boolean {
  return claimed !== undefined && log !== undefined && claimed.generation < log.generation;
}
