import { attempt, EffectFailed, streamState, type Task } from "@ringwall/actor";
import {
  cidrOf,
  closingHeldPods,
  closingWorkloads,
  destinationNames,
  FleetTooLargeError,
  namesText,
  SSH_FALLBACK,
  targetText,
} from "@ringwall/analysis";
import { abbreviateLines, isoTime, timeText } from "@ringwall/basics";
import { callService } from "@ringwall/bus";
import {
  type Configuration,
  ContainerPools,
  clusterHoldReason,
  type Finding,
  type WorkloadSpec,
} from "@ringwall/policy";
import {
  type BrokenFlow,
  type CheckFlowsResponse,
  type CommitRequest,
  FlowCheckVerdict,
  type MissingEvidence,
} from "@ringwall/wire";
import type { KeeperContext } from "../context.ts";
import type { GuardSetting } from "../options.ts";
import { abbreviate } from "./abbreviate.ts";

/** Time for a flow-keeper to show that it runs. Other commits wait meanwhile. */
const PROBE_TIMEOUT_MS = 2_000;
const CHECK_TIMEOUT_MS = 20_000;
const HOUR_MS = 3_600_000;
/** Maximum findings of each kind listed in a rejection. */
const MAX_LISTED = 50;

/** A proposed commit for the flow guard to check. */
export interface GuardedDraft {
  readonly request: CommitRequest;
  readonly before: Configuration;
  readonly after: Configuration;
  readonly workloads: readonly WorkloadSpec[];
  /** True if the sender may read flows. Others do not learn the addresses of outside callers. */
  readonly showsAddresses: boolean;
}

/**
 * Checks a commit against the flows observed within the guard's window. A denied flow is an error.
 * Missing flow data or a missing response is a warning, or an error if the guard is strict. A commit
 * that closes no connection passes without querying the flow-keeper.
 */
export function* guardFindings(
  context: KeeperContext,
  draft: GuardedDraft,
): Task<readonly Finding[]> {
  const { guard } = context.options;
  const unavailable = clusterHoldReason(draft.after);
  if (unavailable !== undefined && scopesOf(draft.after) !== scopesOf(draft.before))
    return unchecked(unavailable, guard);
  if (!closesAnything(draft)) return [];
  const answer = yield* attempt(askFlowKeeper(context, draft.request));
  if (answer instanceof EffectFailed) {
    const isUnused = answer.code === "no-responders" && !(yield* hasStoredFlows());
    return isUnused && !guard.isStrict ? [] : unchecked("no flow-keeper responded", guard);
  }
  if (answer.error !== undefined) return unchecked(answer.error.message, guard);
  const findings = findingsOf(answer, guard, draft);
  const refusal = findings.find(({ warning }) => warning !== true);
  if (refusal === undefined) return findings;
  return [...findings, { ...refusal, message: windowText(guard.windowMs) }];
}

/** Returns the finding for a commit that the guard cannot check. */
export function unchecked(reason: string, guard: GuardSetting): readonly Finding[] {
  return [unknown(`the commit can't be checked against observed flows: ${reason}`, guard)];
}

function* askFlowKeeper(
  { names, options }: KeeperContext,
  draft: CommitRequest,
): Task<CheckFlowsResponse> {
  yield* callService(names, "flow.check", {}, { timeoutMs: PROBE_TIMEOUT_MS });
  const question = { draft, withinMs: BigInt(options.guard.windowMs) };
  return yield* callService(names, "flow.check", question, { timeoutMs: CHECK_TIMEOUT_MS });
}

/** False for an installation that does not use a flow-keeper. */
function* hasStoredFlows(): Task<boolean> {
  const state = yield* attempt(streamState("FLOWS"));
  return state instanceof EffectFailed || (state.size?.messages ?? state.lastSequence) > 0;
}

function scopesOf({ kubernetesPolicies = [] }: Configuration): string {
  return JSON.stringify(
    kubernetesPolicies.map(({ scope, domainNames = false }) => [scope, domainNames]),
  );
}

/** The guard's window comes only from its own option. A client's verdict may cover a shorter one. */
function windowText(guardMs: number): string {
  const hours = guardMs / HOUR_MS;
  const window = hours % 24 === 0 ? `${hours / 24}d` : `${hours}h`;
  return `the guard checks the last ${window}; --since does not shorten that`;
}

/** Converts a flow check response to findings. The result is empty only for the verdict SAFE. */
export function findingsOf(
  { verdict, broken, missing, brokenCount, missingCount }: CheckFlowsResponse,
  guard: GuardSetting,
  { workloads, showsAddresses }: Pick<GuardedDraft, "workloads" | "showsAddresses">,
): readonly Finding[] {
  if (verdict === FlowCheckVerdict.SAFE) return [];
  const pools = new ContainerPools(workloads);
  const flows = broken.map((each) => describeFlow(each, pools, showsAddresses));
  const gaps = missing.map(
    ({ workload, reason }) => `flow data for ${workload} is incomplete: ${reason}`,
  );
  const findings = [
    ...abbreviateLines(flows, MAX_LISTED, brokenCount).map(denied),
    ...(guard.isStrict
      ? abbreviateLines(gaps, MAX_LISTED, missingCount)
      : summarize(missing, missingCount)
    ).map((message) => unknown(message, guard)),
  ];
  return findings.length > 0
    ? findings
    : [unknown("the flow-keeper did not confirm that the commit is safe", guard)];
}

/** Gives all gaps one line, because every workload has one in its first week. */
function summarize(missing: readonly MissingEvidence[], total: number): string[] {
  if (missing.length === 0) return [];
  const ids = [...new Set(missing.map(({ workload }) => workload))];
  const names = total > missing.length ? `${ids[0]} and many more` : abbreviate(ids);
  return [`flow data for ${names} is incomplete, so the commit may deny unrecorded flows`];
}

function describeFlow(
  { workload, caller, flow, outbound }: BrokenFlow,
  pools: ContainerPools,
  showsAddresses: boolean,
): string {
  const { protocol = 0, port = 0, connections = 0n, lastUnixS = 0n } = flow ?? {};
  const address = flow === undefined ? "" : cidrOf(flow.source, flow.prefixLength);
  const names = namesText(flow && destinationNames(flow));
  const party = caller?.workload || (names && `${names} (${address})`) || caller?.addressGroup;
  const isPooled = flow !== undefined && pools.ownerOf({ workload }, address) !== undefined;
  const kind = isPooled ? "an unknown container" : "an address outside the fleet";
  const stranger = showsAddresses ? `${kind} (${address})` : kind;
  const [from, to] = outbound ? [workload, party || address] : [party || stranger, workload];
  const often = connections === 1n ? "once" : `${connections} times`;
  const last = timeText(isoTime(lastUnixS * 1_000n));
  return `${from} called ${to} at ${targetText(protocol, port)} ${often}, last ${last} UTC`;
}

function closesAnything({ request, before, after, workloads }: GuardedDraft): boolean {
  try {
    // A first rule for SSH closes it to all others. Only the flow-keeper knows whether they use it.
    const fallbacks = new Map(
      workloads.flatMap(({ id, host }) => (host ? [] : [[id, SSH_FALLBACK]])),
    );
    const { inbound, outbound } = closingWorkloads(
      before,
      after,
      workloads,
      request.weakens,
      fallbacks,
    );
    const held = closingHeldPods(before, after, workloads, request.weakens);
    return inbound.length + outbound.length + held.length > 0;
  } catch (error) {
    if (error instanceof FleetTooLargeError) return true;
    throw error;
  }
}

function denied(message: string): Finding {
  return { path: "", rule: "flow-denied", message };
}

function unknown(message: string, { isStrict }: GuardSetting): Finding {
  return { path: "", rule: "flow-unknown", message, ...(!isStrict && { warning: true }) };
}
