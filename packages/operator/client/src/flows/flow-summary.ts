import type { SummarizeFlowsResponse } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";

const VERB = "flow.summary";
const TIMEOUT_MS = 30_000;

/** Parameters of `readFlowSummary`. */
export interface FlowSummaryQuery {
  /** Length of the window that ends now. */
  readonly windowMs: number;
  /** Label keys that group the workloads. Default: none, so that no group is checked. */
  readonly keys?: readonly string[];
}

/**
 * Asks a flow-keeper for the unused rules, the denied traffic and the groups that are safe to
 * enforce. Throws OperatorError.
 */
export async function readFlowSummary(
  operator: Operator,
  { windowMs, keys = [] }: FlowSummaryQuery,
): Promise<SummarizeFlowsResponse> {
  const request = { withinMs: BigInt(windowMs), keys: [...keys] };
  return unwrapResponse(VERB, await operator.call(VERB, request, { timeoutMs: TIMEOUT_MS }));
}
