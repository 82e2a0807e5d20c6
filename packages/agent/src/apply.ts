import type { Canonical } from "@ringwall/rendered";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import type { EnforcementBackend, InForce } from "./backend/backend.ts";
import { AgentError } from "./errors.ts";
import type { PolicyRecord } from "./record.ts";
import type { PolicyStore } from "./store/policy-store.ts";

/** How an apply ended. Only `refused` says something about the policy. */
export type ApplyOutcome =
  /** In force and on disk. */
  | { readonly kind: "applied" }
  /** In force; the disk did not take it. */
  | { readonly kind: "unstored"; readonly detail: string }
  /** A later one is in force, which the disk did not take: that stays. */
  | { readonly kind: "overtaken"; readonly detail: string; readonly mode: EnforcementMode }
  /** Its ruleset is at fault; what was in force stays. */
  | { readonly kind: "refused"; readonly detail: string }
  /** The host could not put it in force; `mayBeInForce` unless it says that something else is. */
  | { readonly kind: "failed"; readonly detail: string; readonly mayBeInForce: boolean };

/** What to put in force. */
export interface ApplyOrder {
  readonly record: PolicyRecord;
  /** What this process installed last; undefined if it has to be installed whole. */
  readonly previous: Canonical<WorkloadPolicy> | undefined;
  /** True if the body is in force already and only has to be stored. */
  readonly installed: boolean;
  /** True if it does not replace another policy that enforces, which a former process may have left in force. */
  readonly givesWay?: boolean;
}

/**
 * Puts a policy in force: checked, installed in one transaction, then stored. The disk comes last,
 * because one that is full must not keep a tighter policy out. Never rejects.
 */
export async function applyPolicy(
  backend: EnforcementBackend,
  store: PolicyStore,
  order: ApplyOrder,
): Promise<ApplyOutcome> {
  if (!order.installed) {
    const hindrance = order.givesWay
      ? await installIfLast(backend, order)
      : await install(backend, order);
    if (hindrance !== undefined) return hindrance;
  }
  try {
    // The next boot must not load rules of which nothing says how late they are.
    await store.prepare?.(order.record);
    await backend.keep?.(order.record.policy);
    await store.save(order.record);
    return { kind: "applied" };
  } catch (thrown) {
    await store.remember?.(order.record);
    return { kind: "unstored", detail: AgentError.from(thrown, "store-unwritable").message };
  }
}

/**
 * What a former process put in force may be later than what it stored, and tighter: a restart does not take
 * it back, nor does a host that can't say what is in force. What does not enforce gives way: nobody knows who
 * left it there, such as somebody who saved all tables long ago, and put them back.
 */
async function installIfLast(
  backend: EnforcementBackend,
  order: ApplyOrder,
): Promise<ApplyOutcome | undefined> {
  const { record } = order;
  let current: InForce | undefined;
  try {
    current = await backend.current();
  } catch (thrown) {
    const { message: detail } = AgentError.from(thrown, "backend-unavailable");
    return { kind: "failed", detail, mayBeInForce: true };
  }
  if (current?.mode !== EnforcementMode.ENFORCED || current.digest === record.digest) {
    // A unit of the system may load rules at the same time, which may be later ones.
    return install(backend, order, current === undefined);
  }
  const name = current.digest ?? "of another release";
  const detail = `policy ${name} is in force, which a former agent could not store`;
  return { kind: "overtaken", detail, mode: current.mode };
}

/** Why the policy is not in force; undefined if it is. */
async function install(
  backend: EnforcementBackend,
  { record, previous }: ApplyOrder,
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
    return { kind: "failed", detail, mayBeInForce: asked && (await mayHave(backend, record)) };
  }
}

async function mayHave(backend: EnforcementBackend, { digest }: PolicyRecord): Promise<boolean> {
  try {
    return (await backend.current())?.digest === digest;
  } catch {
    return true;
  }
}
