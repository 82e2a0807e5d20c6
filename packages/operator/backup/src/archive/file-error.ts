import { messageOf, OperatorError } from "@ringwall/basics";

/** Converts a file system error, leaving out Node's error code and the name of the call. */
export function fileError(
  action: "read" | "write" | "delete",
  path: string,
  error: unknown,
): OperatorError {
  const reason = messageOf(error).replace(/^E[A-Z]+: ([^,]+),.*/s, "$1");
  return new OperatorError("usage", `can't ${action} ${path}: ${reason}`);
}
