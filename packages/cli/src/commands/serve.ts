import { ALL_IN_ONE_NODE_OPTIONS, findProgram } from "@ringwall/installation";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { execProgram } from "./exec-program.ts";
import { forwardedArguments } from "./forwarded-arguments.ts";

/** `ringwall serve`. */
export function serveCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Runs all services of a control plane in this process, for a small installation. " +
        "Accepts the options of every service. --keys is the directory from `ringwall keys " +
        "init`, with one folder per service.\n`ringwall serve -- --help` lists all options.",
    )
    .argument("[options...]", "options of the services")
    .allowUnknownOption()
    .action((options: string[], _flags: unknown, command: Command) =>
      withSession(context, command, (session) => serve(session, options)),
    );
}

function serve({ globals }: Session, options: readonly string[]): Promise<never> {
  return execProgram({
    file: findProgram("control-plane"),
    args: [...forwardedArguments(globals), ...options],
    nodeOptions: ALL_IN_ONE_NODE_OPTIONS,
  });
}
