import { OperatorError } from "@ringwall/basics";
import { findProgram } from "@ringwall/installation";
import { CONTAINER_LIST_PATH } from "@ringwall/wire/node";
import { Command } from "commander";
import { type CommandContext, withSession } from "../../../session.ts";
import { runChild } from "./run-child.ts";

/** `ringwall agent containers`. */
export function agentContainersCommand(context: CommandContext): Command {
  return new Command("containers")
    .summary("follow Docker and Podman, and list their containers for the agent")
    .description(
      "Follows this host's Docker and rootful Podman until it is stopped, and keeps a list of their " +
        "containers for the agent. The unit ringwall-containers runs the same program.\n" +
        "RINGWALL_CONTAINER_SOCKETS names other sockets, separated by commas. " +
        `RINGWALL_CONTAINER_LIST replaces ${CONTAINER_LIST_PATH}, and the agent needs the same value.`,
    )
    .action((_options: unknown, command: Command) =>
      withSession(context, command, async ({ interrupted }) => {
        const program = findProgram("container-follower");
        const { code, signal } = await runChild([program], context.environment, interrupted);
        if (code === 0) return;
        const message = `the follower exited with code ${code ?? signal}`;
        throw new OperatorError(code === 2 ? "usage" : "refused", message);
      }),
    );
}
