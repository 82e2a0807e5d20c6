import type { BodyDigest, Inputs } from "@ringwall/wire";
import type { PolicyRecord } from "../record.ts";

/** The policy that a host returns to unless a gateway reaches it first. */
export interface PendingRollback {
  readonly to: PolicyRecord;
  /** The newest policy that may be rolled back. */
  readonly from: { readonly epoch: bigint; readonly version: bigint };
  /** Time left until the deadline. */
  readonly afterMs: number;
}

/** What a store holds at boot. */
export interface StoredState {
  /** The last good policy, or its predecessor if it is damaged. Undefined if neither is usable. */
  readonly record: PolicyRecord | undefined;
  /** A newer policy that was installed, but only reached `prepare` or `saveFallback`. */
  readonly unstored?: PolicyRecord;
  readonly rollback?: PendingRollback;
  /** The inputs that were last passed to `noteInputs`. */
  readonly notedInputs?: Inputs;
  /** One message per damaged file or fallback used. Empty on a healthy start. */
  readonly faults: readonly string[];
}

/**
 * Stores the last good policy and its predecessor. A failure rejects with AgentError
 * `store-unwritable` and leaves the stored policies unchanged.
 */
export interface PolicyStore {
  /** Verifies that the store is writable. */
  probe(): Promise<void>;
  /** Loads the stored state. Damage is reported in `faults`, never thrown. */
  load(): Promise<StoredState>;
  /**
   * Keeps the inputs of a policy that is about to be installed, for the next process on this
   * machine. Best effort; never rejects.
   */
  noteInputs?(inputs: Inputs): Promise<void>;
  /**
   * The first phase of `save`. If `save` never follows, the next `load` returns the policy as
   * `unstored`.
   */
  prepare?(record: PolicyRecord): Promise<void>;
  /** Saves an installed policy as the last good one, and keeps the previous one as the fallback. */
  save(record: PolicyRecord): Promise<void>;
  /**
   * Keeps a policy that could not be saved for the next process on this machine. Best effort; never
   * rejects.
   */
  saveFallback?(record: PolicyRecord): Promise<void>;
  /** Keeps a pending rollback for the next process. Called before the new policy is installed. */
  saveRollback?(rollback: PendingRollback): Promise<void>;
  /** Removes the pending rollback and, if it `wasDone`, any unstored copy of the abandoned policy. */
  clearRollback?(wasDone: boolean): Promise<void>;
  /**
   * Records the policies that the host refuses, for `ringwall agent status`. The agent never reads
   * the list back: it retries every policy after a restart.
   */
  reportRefused?(digests: readonly BodyDigest[]): Promise<void>;
}
