import { ApiException } from "@kubernetes/client-node";
import { messageOf, OperatorError } from "@ringwall/basics";

/** Rethrows the failure of a Kubernetes request as an OperatorError. */
export function throwApiError(error: unknown): never {
  if (error instanceof OperatorError) throw error;
  if (!(error instanceof ApiException)) {
    const reason = messageOf((error instanceof Error && error.cause) || error);
    throw new OperatorError("transport", `cannot reach the Kubernetes API: ${reason}`, {
      hint: "check that kubectl reaches the cluster",
    });
  }
  const message = `the Kubernetes API answered ${error.code}: ${reasonOf(error.body)}`;
  if (error.code === 401 || error.code === 403) throw new OperatorError("denied", message);
  throw new OperatorError(error.code >= 429 ? "transport" : "refused", message);
}

/** Like `throwApiError`, but returns undefined if the object does not exist. */
export function ignoreNotFound(error: unknown): undefined {
  return error instanceof ApiException && error.code === 404 ? undefined : throwApiError(error);
}

function reasonOf(body: unknown): string {
  try {
    return JSON.parse(String(body)).message ?? String(body);
  } catch {
    return typeof body === "string" ? body : "no reason given";
  }
}
