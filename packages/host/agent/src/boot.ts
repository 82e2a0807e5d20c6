import { AgentError } from "@ringwall/basics";
import type { EnforcementBackend } from "@ringwall/host-table";
import { EnforcementMode, type Inputs } from "@ringwall/wire";
import { type ApplyOutcome, applyPolicy } from "./apply.ts";
import type { PolicyRecord } from "./record.ts";
import type { PendingRollback, PolicyStore } from "./store/policy-store.ts";

/** The state that an agent starts with. */
export interface BootState {
  /** Policy on disk; undefined if there is none. */
  readonly record: PolicyRecord | undefined;
  /**
   * The latest policy, which is newer than `record` if it was not fully stored. Default: `record`.
   */
  readonly latest?: PolicyRecord;
  /** Outcome of the first attempt to install `latest`. The session retries until it succeeds. */
  readonly outcome: ApplyOutcome;
  /**
   * If nothing is stored, the mode of the rules found on the host. Absent if they could not be
   * read.
   */
  readonly foundMode?: EnforcementMode;
  /** The inputs of the last enforced policy that a previous process began to install. */
  readonly notedInputs?: Inputs | undefined;
  /** A rollback that was pending when the last process ended. */
  readonly rollback?: PendingRollback;
  /** One message per problem found during boot. */
  readonly faults: readonly string[];
}

/**
 * Installs the last good policy, before the agent connects. If a policy is stored, an unwritable
 * state directory is only reported in `faults`, because a full disk must not leave a host without
 * its rules. If none is stored, it rejects with `store-unwritable`.
 */
export async function boot(store: PolicyStore, backend: EnforcementBackend): Promise<BootState> {
  const { record, unstored, rollback, faults, notedInputs } = await store.load();
  const latest = unstored ?? record;
  if (latest === undefined) {
    await store.probe();
    const outcome = { kind: "applied" } as const;
    try {
      const foundMode = (await backend.current())?.mode ?? EnforcementMode.UNSPECIFIED;
      return { record, outcome, foundMode, faults, notedInputs };
    } catch {
      return { record, outcome, faults, notedInputs };
    }
  }
  const outcome = await applyPolicy(backend, store, {
    record: latest,
    previous: undefined,
    installed: false,
    keepsEnforcedTable: true,
  });
  const found = [...faults];
  if (outcome.kind !== "applied") {
    found.push(`the stored policy is ${outcome.kind}: ${outcome.detail}`);
  }
  await store.probe().catch((thrown: unknown) => {
    found.push(AgentError.from(thrown, "store-unwritable").message);
  });
  return { record, latest, outcome, faults: found, notedInputs, ...(rollback && { rollback }) };
}
