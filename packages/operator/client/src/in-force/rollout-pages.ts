import type { ConvergenceRequest, ConvergenceResponse } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";

const PAGES_LIMIT = 1_000;

/** The reason of a workload whose agent has the file backend. */
export const NOT_ENFORCING = "not enforcing";

/** Selects a rollout. Without a `configSequence`, it is that of every workload's latest policy. */
export type RolloutQuery = Partial<
  Pick<ConvergenceRequest, "configSequence" | "registryRevision" | "generation" | "notEnforcing">
>;

/** Fetches the progress of a rollout. Once it is rendered, `missing` is complete. */
export async function readRollout(
  operator: Operator,
  query: RolloutQuery,
): Promise<ConvergenceResponse> {
  const verb = "status.convergence";
  const read = async (after: string) =>
    unwrapResponse(verb, await operator.call(verb, { ...query, after }));
  const first = await read("");
  let last = first;
  for (let page = 1; page < PAGES_LIMIT && last.rendered && last.more; page += 1) {
    last = await read(last.missing.at(-1)?.workload ?? "");
    first.missing.push(...last.missing);
  }
  // Another gateway may have answered, and be behind the first.
  return { ...first, rendered: last.rendered };
}
