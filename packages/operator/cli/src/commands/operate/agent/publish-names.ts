import { join } from "node:path";
import { NAMES_FILE, readNamesFile, updateHostsFile } from "@ringwall/agent";
import { Command } from "commander";
import { type CommandContext, withSession } from "../../../session.ts";
import { fileError, stateDirOption } from "./local.ts";

interface PublishOptions {
  readonly stateDir: string;
  readonly hostsFile: string;
  readonly remove?: boolean;
}

/** `ringwall agent publish-names`. */
export function agentPublishNamesCommand(context: CommandContext): Command {
  return new Command("publish-names")
    .summary("copy the names of outbound services into /etc/hosts")
    .description(
      "Keeps the names of this host's outbound services in a marked block of a hosts file, and " +
        "changes no other line. The unit ringwall-hosts runs it after each change.",
    )
    .option("--hosts-file <path>", "the file to change", "/etc/hosts")
    .option("--remove", "remove the block")
    .addOption(stateDirOption())
    .action(({ stateDir, hostsFile, remove }: PublishOptions, invoked: Command) =>
      withSession(context, invoked, async ({ out }) => {
        const source = remove ? Promise.resolve("") : readNamesFile(join(stateDir, NAMES_FILE));
        const changed = await source
          .then((names) => updateHostsFile(hostsFile, names))
          .catch((error: unknown) => {
            throw fileError(`${hostsFile} was not updated`, error);
          });
        out.result({ changed }, () => [`${hostsFile} ${changed ? "updated" : "is up to date"}`]);
      }),
    );
}
