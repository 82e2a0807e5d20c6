import { messageOf, OperatorError } from "@ringwall/basics";
import { runProgram } from "@ringwall/basics/run-program";

/** Long enough for `ip` to create a thousand namespaces on a busy machine. */
const TIMEOUT_MS = 600_000;

/** Runs a system tool and returns its stdout. On failure, throws an OperatorError with its stderr. */
export async function runTool(
  binary: string,
  args: readonly string[],
  input = "",
): Promise<string> {
  const { ok, output, errorText, signal } = await runProgram(binary, args, input, TIMEOUT_MS).catch(
    (cause: unknown) => {
      throw new OperatorError("refused", `${binary} can't be run: ${messageOf(cause)}`, {
        hint: "install the packages iproute2, nftables and iputils-ping",
        cause,
      });
    },
  );
  if (ok) return output;
  throw new OperatorError(
    /not permitted|denied/i.test(errorText) ? "denied" : "refused",
    `${binary} ${args.join(" ")}: ${errorText || (signal ?? "failed without a message")}`,
    { hint: "network namespaces need root" },
  );
}
