import { sharedNodeOf } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  AgentState,
  type ConvergenceResponse,
  type TraceCommitResponse,
  type WorkloadStatus,
  type WorkloadTrace,
} from "@ringwall/wire";
import { convergenceOf } from "../change/convergence.ts";
import { listWorkloads } from "../fleet/registry.ts";
import { listStatus } from "../fleet/status.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { computeRollout, hasVersion, type Rollout } from "./rollout.ts";

/** Rollout progress of one workload whose policy a commit changed. */
export interface TracedWorkload {
  readonly id: string;
  readonly fromVersion: bigint;
  /** The policy version that the commit produced; 0 if the policy could not be rendered. */
  readonly version: bigint;
  /** True if the agent has acknowledged that version or a later one, as `--wait` requires. */
  readonly hasAcked: boolean;
  /** True if the workload has left the registry since, so the rollout does not wait for it. */
  readonly isRemoved: boolean;
  /** In Unix milliseconds; 0 if not yet or unknown. */
  readonly ackedUnixMs: number;
  /** The agent's status; undefined if no gateway knows the workload. */
  readonly status: WorkloadStatus | undefined;
}

/** The rollout of one commit, reconstructed from the control plane's streams. */
export interface CommitTrace {
  readonly sequence: bigint;
  readonly commitId: Uint8Array;
  readonly author: string;
  readonly claimedAuthor: string;
  readonly message: string;
  readonly storedUnixMs: number;
  /** When the commit's policies were rendered, in Unix milliseconds; 0 if not yet or unknown. */
  readonly renderedUnixMs: number;
  /** When they all had their versions. */
  readonly versionedUnixMs: number;
  readonly workloads: readonly TracedWorkload[];
  /** False if `workloads` and the times may be incomplete, or may belong to later changes. */
  readonly isExact: boolean;
  readonly rollout: Rollout;
}

const PAGES_LIMIT = 1_000;
/** Generous, because tracing an old commit scans the streams. */
const TIMEOUT_MS = 60_000;
/**
 * The version-keeper reports the first record after a commit that it still has. If that is later than
 * this, the commit's own record was trimmed, or an outage merged the commit with other changes.
 */
const LATE_RECORD_MS = 60_000;

/** Returns those of the workloads that are on their node's network, and so never acknowledge. */
async function hostNetworkPods(operator: Operator, ids: readonly string[]): Promise<Set<string>> {
  if (ids.length === 0) return new Set();
  const wanted = new Set(ids);
  // A trace must also work while no registrar answers.
  const { workloads } = await listWorkloads(operator).catch((error: unknown) => {
    if (error instanceof OperatorError && error.code === "transport") return { workloads: [] };
    throw error;
  });
  return new Set(
    workloads
      .filter((each) => wanted.has(each.id) && sharedNodeOf(each) !== "")
      .map(({ id }) => id),
  );
}

/**
 * Follows a commit from CONFIG through RENDERED and VERSIONS to the agents' acknowledgements.
 * `known` is the gateways' answer for this commit, if the caller has just fetched it.
 */
export async function traceCommit(
  operator: Operator,
  sequence: bigint,
  known?: ConvergenceResponse,
): Promise<CommitTrace> {
  // The gateways are asked first, so the streams have every record that their answer rests on.
  const convergence = known ?? (await tryConvergence(operator, sequence));
  const { answer, steps } = await readTrace(operator, sequence);
  const { commitId, author, claimedAuthor, message } = answer;
  const renderedUnixMs = Number(answer.renderedUnixMs);
  const versionedUnixMs = Number(answer.versionedUnixMs);
  const storedUnixMs = Number(answer.storedUnixMs);
  const isRendered = convergence?.rendered === true;
  const isExact =
    versionedUnixMs === 0 ? !isRendered : versionedUnixMs - storedUnixMs < LATE_RECORD_MS;

  const listed = new Set(convergence?.missing.map(({ workload }) => workload));
  const ids = [...new Set([...steps.map(({ workload }) => workload), ...listed])];
  const statuses = ids.length === 0 ? [] : await listStatus(operator, ids);
  const byId = new Map(statuses.map((status) => [status.workload, status]));
  const agentless = await hostNetworkPods(
    operator,
    ids.filter((id) => !byId.has(id)),
  );
  const own = steps.filter(({ workload }) => !agentless.has(workload));
  const isRemoved = (id: string): boolean =>
    isRendered &&
    !listed.has(id) &&
    (byId.get(id)?.state ?? AgentState.REMOVED) === AgentState.REMOVED;
  const versions = new Map(
    own.flatMap(({ workload, version }) => (isRemoved(workload) ? [] : [[workload, version]])),
  );

  const rollout = computeRollout(convergence, isExact ? versions : undefined, byId);
  const missing = new Set(rollout.missing.map(({ workload }) => workload));
  const isEveryMissingListed = isRendered && missing.size === rollout.hosts - rollout.acked;
  const workloads = own.map((step): TracedWorkload => {
    const { workload: id, fromVersion, version } = step;
    const status = byId.get(id);
    const isConfirmed = isEveryMissingListed ? versions.has(id) : hasVersion(status, version);
    return {
      id,
      fromVersion,
      version,
      status,
      hasAcked: isConfirmed && !missing.has(id),
      isRemoved: !versions.has(id),
      ackedUnixMs: missing.has(id) ? 0 : ackedAt(step, status),
    };
  });
  const commit = { sequence, commitId, author, claimedAuthor, message, storedUnixMs };
  return { ...commit, renderedUnixMs, versionedUnixMs, workloads, isExact, rollout };
}

/** Returns undefined if no gateway answers, because the first stages can be traced without one. */
async function tryConvergence(
  operator: Operator,
  sequence: bigint,
): Promise<ConvergenceResponse | undefined> {
  try {
    return await convergenceOf(operator, sequence);
  } catch (error) {
    if (error instanceof OperatorError && error.code === "transport") return undefined;
    throw error;
  }
}

async function readTrace(
  operator: Operator,
  configSequence: bigint,
): Promise<{ answer: TraceCommitResponse; steps: readonly WorkloadTrace[] }> {
  const steps: WorkloadTrace[] = [];
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const after = steps.at(-1)?.workload ?? "";
    const answer = unwrapResponse(
      "config.trace",
      await operator.call("config.trace", { configSequence, after }, { timeoutMs: TIMEOUT_MS }),
    );
    steps.push(...answer.workloads);
    if (!answer.more || answer.workloads.length === 0) return { answer, steps };
  }
  throw new OperatorError("transport", `the trace exceeds ${PAGES_LIMIT} pages`);
}

/** Returns when this exact version was acknowledged, or 0. A later version's time is no guide. */
function ackedAt({ version }: WorkloadTrace, status: WorkloadStatus | undefined): number {
  return status?.ackedVersion === version ? Number(status.ackedUnixMs) : 0;
}
