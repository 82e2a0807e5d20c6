import { create } from "@bufbuild/protobuf";
import type { NftResponse } from "@ringwall/nftables";
import { AgentError } from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import { type BodyDigest, EnforcementMode, WorkloadPolicySchema } from "@ringwall/wire";
import { type CompileOptions, compileNftables } from "../nftables/compile.ts";
import type { BackendResult } from "./backend.ts";

/**
 * Minimum time between two refusals of a body before the refusal is final, so that transient errors
 * can clear.
 */
export const REFUSAL_CONFIRM_MS = 5000;

/** Maximum number of bodies whose first refusal time is remembered. */
const MAX_TRACKED_REFUSALS = 8;

const NO_RULES = canonical(
  create(WorkloadPolicySchema, { version: 1n, mode: EnforcementMode.ENFORCED }),
);

/**
 * Decides whether an nft error is caused by the ruleset or by the host. A refusal is final only if
 * nft currently accepts a ruleset with no policy rules, and first refused the same body at least
 * `REFUSAL_CONFIRM_MS` ago.
 */
export class RefusalClassifier {
  readonly #check: (script: string) => Promise<NftResponse>;
  readonly #probe: string;
  readonly #sinceMs = new Map<BodyDigest, number>();

  /** `check` validates a script with nft without loading it. */
  constructor(check: (script: string) => Promise<NftResponse>, compile: CompileOptions) {
    this.#check = check;
    this.#probe = compileNftables(NO_RULES, compile);
  }

  /** Records that the host accepted the body, which clears any earlier refusal. */
  recordAccepted(body: BodyDigest): void {
    this.#sinceMs.delete(body);
  }

  /**
   * Classifies nft's error output (`errorText`) for a body. Returns a final refusal, or rejects with
   * `backend-unavailable` while the host may be the cause, in which case the caller should retry.
   */
  async classify(body: BodyDigest, errorText: string): Promise<BackendResult> {
    const probe = await this.#check(this.#probe);
    if (!probe.ok)
      throw backendUnavailable(`nft rejects even a known-good ruleset: ${probe.errorText}`);
    const nowMs = performance.now();
    const sinceMs = this.#sinceMs.get(body) ?? this.#recordFirstRefusal(body, nowMs);
    if (nowMs - sinceMs < REFUSAL_CONFIRM_MS) {
      throw backendUnavailable(
        `nft rejected the ruleset; retrying in case the error is transient: ${errorText}`,
      );
    }
    return { ok: false, detail: errorText };
  }

  #recordFirstRefusal(body: BodyDigest, nowMs: number): number {
    const [oldest] = this.#sinceMs.keys();
    if (oldest !== undefined && this.#sinceMs.size >= MAX_TRACKED_REFUSALS)
      this.#sinceMs.delete(oldest);
    this.#sinceMs.set(body, nowMs);
    return nowMs;
  }
}

function backendUnavailable(errorText: string): AgentError {
  return new AgentError("backend-unavailable", errorText);
}
