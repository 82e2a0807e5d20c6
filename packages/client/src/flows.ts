import type { FlowRecord, MissingEvidence } from "@ringwall/wire";
import { OperatorError } from "./errors.ts";
import { type Operator, unwrapResponse } from "./operator.ts";

const VERB = "flow.list";
const PAGES_LIMIT = 100_000;

/** Filter for recorded flows. */
export interface FlowQuery {
  /** Label selector for the workloads that recorded the flows; empty matches all. */
  readonly selector: string;
  readonly sinceMs: number;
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

/** The error of a query for outbound flows that an older flow-keeper answered with inbound ones. */
export class OutboundFlowsUnavailableError extends OperatorError {
  constructor() {
    super("refused", "outbound flows are not recorded: the flow-keeper is too old", {
      hint: "upgrade the control plane",
    });
  }
}

/** Fetches all pages of the selected workloads' recorded flows. Throws OperatorError. */
export async function listFlows(operator: Operator, query: FlowQuery): Promise<RecordedFlows> {
  const { selector, sinceMs, onlyNotAllowed = false, outbound = false } = query;
  const records: FlowRecord[] = [];
  const missing: MissingEvidence[] = [];
  let after = "";
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const body = {
      filter: { selector },
      sinceUnixMs: BigInt(sinceMs),
      onlyNotAllowed,
      outbound,
      after,
    };
    const answer = unwrapResponse(VERB, await operator.call(VERB, body));
    if (answer.outbound !== outbound) throw new OutboundFlowsUnavailableError();
    records.push(...answer.records);
    for (const gap of answer.missing) missing.push(gap);
    if (answer.next === "") return { records, missing };
    after = answer.next;
  }
  throw new OperatorError("transport", `the flow list exceeds ${PAGES_LIMIT} pages`);
}
