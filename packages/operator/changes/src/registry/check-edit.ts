import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type BeforeAfter,
  Comparison,
  checkListedFlowImpact,
  countTests,
  findLockOuts,
  findLogins,
  fleetTestFindings,
  type GuardSetting,
  isRevoked,
  labelChangeSides,
  mayDenyFlows,
  type RegistryEdit,
  readConfigTree,
  tryListStatus,
  wireFindings,
  workloadsAfter,
} from "@ringwall/client";
import { AgentState, type WorkloadRecord } from "@ringwall/wire";
import type { ChangeFacts, CheckOptions, GuardedFlows } from "../checks/facts.ts";
import { findRefusals, firstRefusal } from "../checks/refusals.ts";
import type { ChangeContext } from "../context.ts";

/** A planned write to the registry. */
export interface RegistryDraft extends RegistryEdit {
  /** The registry that it was planned on. */
  readonly records: readonly WorkloadRecord[];
  /** True if the removed workloads are known not to run any more, so that neither they nor their flows count. */
  readonly areGone?: boolean;
  /** True if the removed hosts' logins are ended first. */
  readonly endsLogins?: boolean;
}

/**
 * Puts a write to the registry through the list of checks, and returns its warnings. Throws
 * OperatorError, also if the rules cannot be read, unless `--override` is given.
 */
export async function checkRegistryEdit(
  context: ChangeContext,
  options: Pick<CheckOptions, "override">,
  draft: RegistryDraft,
): Promise<readonly FindingLine[]> {
  const { written, removed } = draft;
  if (written.length + removed.length === 0) return [];
  // This refusal needs no rules, so it must not wait for them.
  const { members, stopped } = await findMembers(context, draft);
  const member = firstRefusal(findRefusals({ members }, options));
  if (member !== undefined) throw member;
  const gone = new Set(draft.areGone ? removed : stopped);
  const verdicts = await readVerdicts(context, draft, gone).catch((error: unknown): ChangeFacts => {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    const message = `could not run the connection tests: ${error.message}`;
    if (!options.override)
      throw new OperatorError(error.code, message, {
        ...error.details,
        goAhead: "--override REASON",
      });
    context.warn(message);
    return {};
  });
  const refusal = firstRefusal(findRefusals(verdicts, options));
  if (refusal !== undefined) throw refusal;
  return (verdicts.tests ?? []).map((finding) => ({ ...finding, warning: true }));
}

/**
 * Finds the removed hosts that are still part of the fleet, and those whose agent has stopped. A guest
 * has neither a session nor a login of its own.
 */
async function findMembers(
  context: ChangeContext,
  { records, removed, areGone, endsLogins }: RegistryDraft,
): Promise<{ members: NonNullable<ChangeFacts["members"]>; stopped: string[] }> {
  const gone = new Set(areGone ? [] : removed);
  const hosts = records.filter(({ id, host }) => gone.has(id) && host === "");
  const leased = hosts.filter((each) => each.leased && !isRevoked(each)).map(({ id }) => id);
  const statuses = leased.length === 0 ? [] : await tryListStatus(await context.operator(), leased);
  // Without a gateway's answer, every host with an agent may be connected.
  const connected = new Set(
    statuses?.flatMap(({ workload, state }) => (state === AgentState.OFFLINE ? [] : workload)) ??
      leased,
  );
  const keepLogin = new Set(endsLogins ? [] : findLogins(hosts, records));
  return {
    members: hosts
      .filter(({ id }) => connected.has(id) || keepLogin.has(id))
      .map(({ id }) => ({ id, isConnected: connected.has(id) })),
    stopped: leased.filter((id) => !connected.has(id)),
  };
}

/** The flows of the `gone` workloads have ended, so the change cuts none of them. */
async function readVerdicts(
  context: ChangeContext,
  draft: RegistryDraft,
  gone: ReadonlySet<string>,
): Promise<ChangeFacts> {
  const operator = await context.operator();
  const { records } = draft;
  const base = await readConfigTree(operator);
  if (base.commit === undefined) return {};
  const comparison = new Comparison(operator, { base, puts: [], removals: [] }, { records });
  const sides = await comparison.withWorkloads();
  if (sides.lost.length > 0)
    throw new OperatorError(
      "refused",
      "the control plane has lost files of the live configuration",
    );
  const { tree, workloads } = sides;
  const after = workloadsAfter(workloads, draft);
  const failed = countTests(tree) === 0 ? [] : fleetTestFindings(tree, workloads, after);
  const removed = draft.removed.filter((id) => !gone.has(id));
  const running = gone.size > 0 ? workloadsAfter(workloads, { ...draft, removed }) : after;
  const relabelled = labelChangeSides(sides, workloads, running);
  const hasChanges = relabelled.after.inventory.length > 0;
  return {
    lockOuts: hasChanges ? await findLockOuts(comparison, relabelled) : [],
    lacksDeadline: true,
    tests: wireFindings(failed, () => undefined),
    flows: base.guard && (await readFlows(context, base.guard, relabelled)),
  };
}

/** As for a commit, missing flow data stops only a strict guard. */
async function readFlows(
  context: ChangeContext,
  { windowMs, isStrict }: GuardSetting,
  sides: BeforeAfter,
): Promise<GuardedFlows | undefined> {
  if (sides.after.inventory.length === 0) return undefined;
  try {
    if (!mayDenyFlows(sides)) return undefined;
    const impact = await checkListedFlowImpact(
      await context.operator(),
      sides,
      Date.now(),
      windowMs,
    );
    return { impact, isStrict };
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted" || isStrict) throw error;
    context.warn(`could not check the change against observed flows: ${error.message}`);
    return undefined;
  }
}
