import { Command } from "commander";
import manifest from "../../../package.json" with { type: "json" };
import { type CommandContext, withSession } from "../../session.ts";

/** Returns the CLI's version from its package.json. */
export function cliVersion(): string {
  return manifest.version;
}

/** `ringwall version`. */
export function versionCommand(context: CommandContext): Command {
  return new Command()
    .description("Shows the version of the CLI.")
    .action((_options: unknown, command: Command) =>
      withSession(context, command, async ({ out }) => {
        const version = cliVersion();
        out.result({ version, node: process.versions.node }, () => [
          `ringwall ${version} (node ${process.versions.node})`,
        ]);
      }),
    );
}
