import { OperatorError } from "@ringwall/basics";
import { AGENT_STATE_DIRECTORY, prepareStateDirectory } from "@ringwall/host-setup/agent-unit";
import { findProgram } from "@ringwall/installation";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { forwardedArguments } from "../forwarded-arguments.ts";
import { runChild } from "./run-child.ts";

/** `ringwall agent run`. */
export function agentRunCommand(context: CommandContext): Command {
  return new Command("run")
    .summary("run the agent until it is stopped; rules in the kernel stay")
    .description(
      "Runs the agent of this host. It applies the stored policy before it connects.\n" +
        "It needs CAP_NET_ADMIN, as root has. With --backend file it blocks nothing, and only writes its rules to a file.\n" +
        "Options are passed to the agent: --workload, --backend, --state-dir, " +
        "--always-accept, …; `ringwall agent run -- --help` lists them.",
    )
    .argument("[options...]", "options of the agent")
    .allowUnknownOption()
    .action((options: string[], _flags: unknown, command: Command) =>
      withSession(context, command, (session) => run(session, options)),
    );
}

async function run(session: Session, options: readonly string[]): Promise<void> {
  const { globals, context } = session;
  const program = findProgram("agent");
  if (!options.includes("--help")) {
    session.out.note("the agent runs until Ctrl-C; `ringwall agent status` shows what is in force");
    if (!options.some((option) => option.startsWith("--state-dir")))
      await prepareStateDirectory(context.environment.RINGWALL_STATE_DIR ?? AGENT_STATE_DIRECTORY);
  }
  // A child, not execProgram(): a failed agent must give the exit codes of the CLI.
  const args = [program, ...forwardedArguments(globals), ...options];
  const { code, signal } = await runChild(args, context.environment, session.interrupted);
  if (code === 0) return;
  throw new OperatorError(
    code === 2 ? "usage" : "refused",
    `the agent exited with code ${code ?? signal}`,
  );
}
