import { OperatorError } from "@ringwall/basics";
import { formatSelector } from "@ringwall/labels";
import type { WorkloadSpec } from "@ringwall/policy";
import type { FlowRecord, MissingEvidence } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";

const VERB = "flow.list";
const PAGES_LIMIT = 100_000;
const NAMESPACE_LABEL = "kubernetes.io/namespace";

/** Keeps a selector within the limits of a request. */
const NAMESPACES_MAX = 16;

/** Filter for recorded flows. */
export interface FlowQuery {
  /** Label selector for the workloads that recorded the flows; empty matches all. */
  readonly selector: string;
  /** Only this workload. Default: every workload that the selector matches. */
  readonly workload?: string;
  /** Only these workloads, if there are any. */
  readonly workloads?: readonly string[];
  readonly sinceMs: number;
  /** Report no gaps for the time before the installation existed. Default: false. */
  readonly sinceInstallation?: boolean;
  /** Return only flows that no rule allows. Default: false. */
  readonly onlyNotAllowed?: boolean;
  /** Return the flows that the workloads started, instead of those they received. Default: false. */
  readonly outbound?: boolean;
}

/** Flow records, one per workload and day, and the gaps in the flow data. */
export interface RecordedFlows {
  readonly records: readonly FlowRecord[];
  readonly missing: readonly MissingEvidence[];
}

/** One page of recorded flows. */
export interface FlowListPage extends RecordedFlows {
  /** Cursor of the next page; empty on the last page. */
  readonly next: string;
}

/** Fetches the page after a cursor, or the first page for an empty one. Throws OperatorError. */
export async function listFlowPage(
  operator: Operator,
  query: FlowQuery,
  after: string,
): Promise<FlowListPage> {
  const { selector, workload = "", sinceMs, onlyNotAllowed = false, outbound = false } = query;
  const ids = workload === "" ? [...(query.workloads ?? [])] : [workload];
  const body = {
    filter: { selector, ...(ids.length > 0 && { ids }) },
    ...(query.sinceInstallation && { sinceInstallation: true }),
    sinceUnixMs: BigInt(sinceMs),
    onlyNotAllowed,
    outbound,
    after,
  };
  return unwrapResponse(VERB, await operator.call(VERB, body));
}

/** Fetches all pages of the selected workloads' recorded flows. Throws OperatorError. */
export async function listFlows(operator: Operator, query: FlowQuery): Promise<RecordedFlows> {
  const records: FlowRecord[] = [];
  const missing: MissingEvidence[] = [];
  let after = "";
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const answer = await listFlowPage(operator, query, after);
    records.push(...answer.records);
    for (const gap of answer.missing) missing.push(gap);
    if (answer.next === "") return { records, missing };
    after = answer.next;
  }
  throw new OperatorError("transport", `the flow list exceeds ${PAGES_LIMIT} pages`);
}

/**
 * Returns a `FlowQuery.selector` for at least the namespaces of these pods, which includes their
 * deleted replicas. It matches every workload if one of them is not a pod.
 */
export function namespacesSelector(pods: readonly Pick<WorkloadSpec, "labels">[]): string {
  const names = new Set(pods.map(({ labels }) => labels[NAMESPACE_LABEL] ?? ""));
  if (names.has("")) return "";
  if (names.size === 0 || names.size > NAMESPACES_MAX) return `${NAMESPACE_LABEL}=*`;
  return formatSelector({ [NAMESPACE_LABEL]: [...names] });
}
