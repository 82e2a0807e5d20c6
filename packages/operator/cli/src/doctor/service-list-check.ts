import { OperatorError } from "@ringwall/basics";
import { findUnlimitedEndpoints, type Operator } from "@ringwall/client";
import { type Check, listed, warn } from "@ringwall/host-setup/check";

const SUBJECT = "service lists";

/** Warns about the endpoints of routes whose agent may claim any service of their namespace. Never fails. */
export async function serviceListChecks(operator: Operator): Promise<Check[]> {
  try {
    const ids = await findUnlimitedEndpoints(operator);
    if (ids.length === 0) return [];
    const found = `${listed(ids)} can claim any service of a namespace, and draw its calls`;
    return [warn(SUBJECT, found, "run `ringwall workload admit ID --services SERVICE…`")];
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    return [
      warn(SUBJECT, `not checked: ${error.message}`, "`ringwall status` shows which part fails"),
    ];
  }
}
