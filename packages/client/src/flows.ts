import type { FlowRecord, MissingEvidence } from "@ringwall/wire";
import { OperatorError } from "./errors.ts";
import { type Operator, unwrapResponse } from "./operator.ts";

const VERB = "flow.list";
const PAGES_LIMIT = 100_000;

/** Filter for recorded flows. */
export interface FlowQuery {
  /** Label selector for the destination workloads; empty matches all. */
  readonly selector: string;
  readonly sinceMs: number;
  /** Return only flows that no rule allows. Default: false. */
  readonly onlyNotAllowed?: boolean;
}

/** Flow records, one per workload and day, and the gaps in the flow data. */
export interface RecordedFlows {
  readonly records: readonly FlowRecord[];
  readonly missing: readonly MissingEvidence[];
}

/** Fetches all pages of recorded inbound flows for the selected workloads. */
export async function listFlows(operator: Operator, query: FlowQuery): Promise<RecordedFlows> {
  const { selector, sinceMs, onlyNotAllowed = false } = query;
  const records: FlowRecord[] = [];
  const missing: MissingEvidence[] = [];
  let after = "";
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const body = { filter: { selector }, sinceUnixMs: BigInt(sinceMs), onlyNotAllowed, after };
    const answer = unwrapResponse(VERB, await operator.call(VERB, body));
    records.push(...answer.records);
    for (const gap of answer.missing) missing.push(gap);
    if (answer.next === "") return { records, missing };
    after = answer.next;
  }
  throw new OperatorError("transport", `the flow list exceeds ${PAGES_LIMIT} pages`);
}
