import { removeFlowTables } from "@ringwall/agent";
import { Command } from "commander";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import { type CommandContext, withSession } from "../../session.ts";
import { addLocalOptions, type LocalOptions, localBackend, withAgentErrors } from "./local.ts";

/** `ringwall agent down`. */
export function agentDownCommand(context: CommandContext): Command {
  const command = new Command("down")
    .summary("remove the agent's rules (stopping the agent keeps them)")
    .description(
      "Removes the tables `inet ringwall`, `inet ringwall_seen` and " +
        "`inet ringwall_seen_out`, the names of outbound " +
        "services and the ruleset that the next boot would load. The stored policy is kept, and the agent " +
        "applies it at its next start. Stop a running agent first, or it will restore the rules.",
    );
  return addLocalOptions(command).action((options: LocalOptions, invoked: Command) =>
    withSession(context, invoked, async ({ out, interrupted }) => {
      const backend = localBackend(options);
      const before = await withAgentErrors(() => backend.current());
      await stopIfInterrupted(interrupted);
      await withAgentErrors(() => backend.remove());
      await withAgentErrors(() => removeFlowTables({ nft: [options.nft] }));
      out.result({ removed: before !== undefined, body: before?.digest ?? "" }, () => [
        before === undefined
          ? "no rules were in force"
          : `removed the rules of policy ${before.digest ?? "unknown"}`,
      ]);
    }),
  );
}
