import { AgentError } from "@ringwall/basics";
import type { EnforcementBackend, InstalledPolicy } from "@ringwall/host-table";
import type { Canonical } from "@ringwall/rendered";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import type { PolicyRecord } from "./record.ts";
import type { PolicyStore } from "./store/policy-store.ts";

/** The outcome of an apply. Only `refused` indicates a problem with the policy itself. */
export type ApplyOutcome =
  /** Installed and stored. */
  | { readonly kind: "applied" }
  /** Installed, but writing it to disk failed. */
  | { readonly kind: "unstored"; readonly detail: string }
  /**
   * Not installed: a previous process left another enforced policy, presumed newer, which stays.
   */
  | { readonly kind: "overtaken"; readonly detail: string; readonly mode: EnforcementMode }
  /** The policy's ruleset is invalid. The installed policy stays. */
  | { readonly kind: "refused"; readonly detail: string }
  /** The host failed. `mayBeInForce` is false only if the policy is known not to be installed. */
  | { readonly kind: "failed"; readonly detail: string; readonly mayBeInForce: boolean };

/** A request to install and store a policy. */
export interface ApplyRequest {
  readonly record: PolicyRecord;
  /** The policy that this process installed last. Undefined forces a full load. */
  readonly previous: Canonical<WorkloadPolicy> | undefined;
  /** True if the body is already installed and only needs to be stored. */
  readonly installed: boolean;
  /**
   * True if the policy must not replace a different enforced one, which a previous process may have
   * left installed.
   */
  readonly keepsEnforcedTable?: boolean;
}

/**
 * Checks a policy, installs it in one transaction, then stores it. Storing comes last, so that a
 * full disk can't block a stricter policy. Never rejects.
 */
export async function applyPolicy(
  backend: EnforcementBackend,
  store: PolicyStore,
  order: ApplyRequest,
): Promise<ApplyOutcome> {
  if (!order.installed) {
    const { inputs, policy } = order.record;
    // If the process ends before it has stored an enforced policy, the next one leaves that policy in
    // force. It must know its inputs, or a restored store could replace it with an older one.
    if (inputs && policy.mode === EnforcementMode.ENFORCED && !order.keepsEnforcedTable) {
      await store.noteInputs?.(inputs);
    }
    const failure = order.keepsEnforcedTable
      ? await installUnlessSuperseded(backend, order)
      : await install(backend, order);
    if (failure !== undefined) return failure;
  }
  try {
    // Write the policy before the boot script, so that the version of rules loaded at boot is
    // known.
    await store.prepare?.(order.record);
    await backend.persist?.(order.record.policy);
    await store.save(order.record);
    return { kind: "applied" };
  } catch (thrown) {
    await store.saveFallback?.(order.record);
    return { kind: "unstored", detail: AgentError.from(thrown, "store-unwritable").message };
  }
}

/**
 * Installs a policy unless a different enforced one is installed. A previous process may have
 * installed a newer, stricter policy without storing it, and a restart must not revert that. For
 * the same reason, nothing is installed if the host's state can't be read.
 *
 * A non-enforcing table is replaced, because its origin is unknown: it could come from an old dump
 * of all tables that someone restored.
 */
async function installUnlessSuperseded(
  backend: EnforcementBackend,
  order: ApplyRequest,
): Promise<ApplyOutcome | undefined> {
  const { record } = order;
  let current: InstalledPolicy | undefined;
  try {
    current = await backend.current();
  } catch (thrown) {
    const { message: detail } = AgentError.from(thrown, "backend-unavailable");
    return { kind: "failed", detail, mayBeInForce: true };
  }
  if (current?.mode !== EnforcementMode.ENFORCED || current.digest === record.digest) {
    // A system unit may be loading newer rules concurrently, so an empty host uses create-only
    // mode.
    return install(backend, order, current === undefined);
  }
  const name = current.digest ?? "from another release";
  const detail = `policy ${name} is in force; the previous agent process could not store it`;
  return { kind: "overtaken", detail, mode: current.mode };
}

/** Checks and installs a policy. Returns undefined on success, or else the failed outcome. */
async function install(
  backend: EnforcementBackend,
  { record, previous }: ApplyRequest,
  isFirst = false,
): Promise<ApplyOutcome | undefined> {
  let asked = false;
  try {
    const checked = await backend.check(record.policy);
    if (!checked.ok) return { kind: "refused", detail: checked.detail };
    asked = true;
    const installed = await backend.install(record.policy, previous, isFirst);
    return installed.ok ? undefined : { kind: "refused", detail: installed.detail };
  } catch (thrown) {
    const { message: detail } = AgentError.from(thrown, "backend-unavailable");
    return {
      kind: "failed",
      detail,
      mayBeInForce: asked && (await mayBeInstalled(backend, record)),
    };
  }
}

async function mayBeInstalled(
  backend: EnforcementBackend,
  { digest }: PolicyRecord,
): Promise<boolean> {
  try {
    return (await backend.current())?.digest === digest;
  } catch {
    return true;
  }
}
