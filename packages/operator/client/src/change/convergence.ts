import type { ConvergenceResponse } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";

/**
 * Fetches a commit's rollout progress. A commit has converged when every workload whose policy it
 * changed has acknowledged that policy. With sequence 0, every workload must have its latest
 * policy.
 */
export async function convergenceOf(
  operator: Operator,
  configSequence = 0n,
): Promise<ConvergenceResponse> {
  const answer = await operator.call("status.convergence", { configSequence });
  return unwrapResponse("status.convergence", answer);
}

/** True if only offline hosts lack the commit. They get it when they reconnect. */
export function hasReachedOnlineHosts(
  state: Pick<ConvergenceResponse, "rendered" | "heldReason" | "agents" | "acked" | "offline">,
): boolean {
  const { rendered, heldReason, agents, acked, offline } = state;
  return rendered && heldReason === "" && acked + offline === agents;
}
