import { spawn } from "node:child_process";
import { SetupError } from "@ringwall/installation";

/** Runs a system tool and returns its stdout. On failure, throws a SetupError with its stderr. */
export function runTool(binary: string, args: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(binary, [...args]);
    let output = "";
    let errorOutput = "";
    child.stdout.setEncoding("utf8").on("data", (part: string) => {
      output += part;
    });
    child.stderr.setEncoding("utf8").on("data", (part: string) => {
      errorOutput += part;
    });
    child.once("error", (error) => {
      reject(
        new SetupError("refused", `${binary} can't be run: ${error.message}`, {
          hint: "install the packages iproute2, nftables and iputils-ping",
        }),
      );
    });
    child.once("close", (code) => {
      if (code === 0) resolve(output);
      else {
        const what = `${binary} ${args.join(" ")}: ${errorOutput.trim() || `exit ${code}`}`;
        reject(
          new SetupError(/not permitted|denied/i.test(errorOutput) ? "denied" : "refused", what, {
            hint: "network namespaces need root",
          }),
        );
      }
    });
    child.stdin.on("error", () => undefined);
    child.stdin.end(input);
  });
}
