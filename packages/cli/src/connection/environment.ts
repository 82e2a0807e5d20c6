import { OperatorError } from "@ringwall/basics";
import type { Operator } from "@ringwall/client";

/**
 * Throws OperatorError `refused` if the control plane serves an environment other than `wanted`. Call it
 * before printing any results. If the request fails, the check is skipped and the command's own
 * requests report the failure.
 */
export async function checkEnvironment(
  operator: Operator,
  wanted: string | undefined,
): Promise<void> {
  if (wanted === undefined) return;
  const environment = await operator.call("config.tree", { limit: 1 }).then(
    (answer) => answer.environment,
    (error: unknown) => {
      if (error instanceof OperatorError) return "";
      throw error;
    },
  );
  if (environment === "" || environment === wanted) return;
  throw new OperatorError(
    "refused",
    `this control plane serves environment "${environment}", not "${wanted}"`,
    { hint: "select another control plane with --context or --prefix, or change --env" },
  );
}
