import { attempt, EffectFailed, type Task } from "@ringwall/actor";
import {
  cidrOf,
  closingHeldPods,
  closingWorkloads,
  destinationNames,
  FleetTooLargeError,
  namesText,
  targetText,
} from "@ringwall/analysis";
import { abbreviateLines } from "@ringwall/basics";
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
} from "@ringwall/wire";
import type { KeeperContext } from "../context.ts";

const TIMEOUT_MS = 20_000;
const HOUR_MS = 3_600_000;
/** Maximum findings of each kind listed in a rejection. */
const MAX_LISTED = 50;

/** A proposed commit for the flow guard to check. */
export interface GuardedDraft {
  readonly request: CommitRequest;
  readonly before: Configuration;
  readonly after: Configuration;
  readonly workloads: readonly WorkloadSpec[];
}

/**
 * Checks a commit against the flows observed within the guard's window and returns the reasons why
 * it is unsafe. Returns none if the guard is off. A commit that closes no connection passes without
 * querying the flow-keeper. Fails closed: missing flow data or a missing response is also a
 * finding.
 */
export function* guardFindings(
  { names, options }: KeeperContext,
  draft: GuardedDraft,
): Task<readonly Finding[]> {
  if (options.guard === 0) return [];
  const unavailable = clusterHoldReason(draft.after);
  if (unavailable !== undefined && scopesOf(draft.after) !== scopesOf(draft.before)) {
    return [unknown(`the commit can't be checked against observed flows: ${unavailable}`)];
  }
  if (!closesAnything(draft)) return [];
  const question = { draft: draft.request, withinMs: BigInt(options.guard) };
  const answer = yield* attempt(
    callService(names, "flow.check", question, { timeoutMs: TIMEOUT_MS }),
  );
  if (answer instanceof EffectFailed) {
    return [
      unknown("no flow-keeper responded, so the commit can't be checked against observed flows"),
    ];
  }
  if (answer.error !== undefined) return [unknown(answer.error.message)];
  const findings = findingsOf(answer, new ContainerPools(draft.workloads));
  const [first] = findings;
  return first === undefined ? [] : [...findings, { ...first, message: windowText(options.guard) }];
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
  answer: CheckFlowsResponse,
  pools = new ContainerPools([]),
): readonly Finding[] {
  const { verdict, broken, missing, brokenCount, missingCount } = answer;
  if (verdict === FlowCheckVerdict.SAFE) return [];
  const gaps = missing.map(
    ({ workload, reason }) => `flow data for ${workload} is incomplete: ${reason}`,
  );
  const findings = [
    ...abbreviateLines(
      broken.map((each) => describeFlow(each, pools)),
      MAX_LISTED,
      brokenCount,
    ).map(denied),
    ...abbreviateLines(gaps, MAX_LISTED, missingCount).map(unknown),
  ];
  return findings.length > 0
    ? findings
    : [unknown("the flow-keeper did not confirm that the commit is safe")];
}

function describeFlow(
  { workload, caller, flow, outbound }: BrokenFlow,
  pools: ContainerPools,
): string {
  const { protocol = 0, port = 0, connections = 0n } = flow ?? {};
  const target = port === 0 ? targetText(protocol, port) : `port ${port}`;
  const address = flow === undefined ? "" : cidrOf(flow.source, flow.prefixLength);
  const names = namesText(flow && destinationNames(flow));
  const party = caller?.workload || (names && `${names} (${address})`) || caller?.addressGroup;
  const isPooled = flow !== undefined && pools.ownerOf({ workload }, address) !== undefined;
  const stranger = isPooled ? "an unknown container" : "an address outside the fleet";
  const [from, to] = outbound ? [workload, party || address] : [party || stranger, workload];
  return `${from} called ${to} at ${target} ${connections} times`;
}

function closesAnything({ request, before, after, workloads }: GuardedDraft): boolean {
  try {
    const { inbound, outbound } = closingWorkloads(before, after, workloads, request.weakens);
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

function unknown(message: string): Finding {
  return { path: "", rule: "flow-unknown", message };
}
