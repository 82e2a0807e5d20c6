import { type CliResult, runCli } from "@ringwall/cli/testing";
import { connectOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";

/**
 * Runs the CLI in this process, and calls `overtake` when the command has read the live
 * configuration and is about to send its commit. No request is open meanwhile, so `overtake` may
 * take any time. `args` must include `--context`.
 */
export function runOvertaken(
  args: readonly string[],
  overtake: () => Promise<unknown>,
): Promise<CliResult> {
  let overtaking: Promise<unknown> | undefined;
  return runCli(args, {
    connect: async (...options) => {
      const operator = await connectOperator(...options);
      const call = operator.call.bind(operator);
      operator.call = async (verb, body, callOptions) => {
        if (verb === "config.commit") overtaking ??= overtake();
        await overtaking;
        return call(verb, body, callOptions);
      };
      return operator;
    },
  });
}
