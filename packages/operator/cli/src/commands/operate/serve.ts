import { findProgram } from "@ringwall/installation/installation";
import { ALL_IN_ONE_NODE_OPTIONS } from "@ringwall/installation/programs";
import { Command } from "commander";
import { type Globals, globalsOf } from "../../globals.ts";
import { execProgram } from "./exec-program.ts";
import { forwardedArguments } from "./forwarded-arguments.ts";

/** `ringwall serve`. It opens no session, whose modules it would load only to discard them. */
export function serveCommand(): Command {
  return new Command()
    .description(
      "Runs all services of a control plane in this process, for a small installation. " +
        "Accepts the options of every service. --keys is the directory from `ringwall keys " +
        "init`, with one folder per service.\n`ringwall serve -- --help` lists all options.",
    )
    .argument("[options...]", "options of the services")
    .allowUnknownOption()
    .action((options: string[], _flags: unknown, command: Command) =>
      serve(globalsOf(command), options),
    );
}

function serve(globals: Globals, options: readonly string[]): Promise<never> {
  return execProgram({
    file: findProgram("control-plane"),
    args: [...forwardedArguments(globals), ...options],
    nodeOptions: ALL_IN_ONE_NODE_OPTIONS,
  });
}
