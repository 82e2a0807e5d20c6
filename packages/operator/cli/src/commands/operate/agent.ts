import { Command } from "commander";
import type { CommandContext } from "../../session.ts";
import { agentContainersCommand } from "./agent/containers.ts";
import { agentCountersCommand } from "./agent/counters.ts";
import { agentDownCommand } from "./agent/down.ts";
import { agentDrainCommand } from "./agent/drain.ts";
import { agentJoinCommand } from "./agent/join.ts";
import { agentNamesCommand } from "./agent/names.ts";
import { agentPublishNamesCommand } from "./agent/publish-names.ts";
import { agentRevokeCommand } from "./agent/revoke.ts";
import { agentRoutesCommand } from "./agent/routes.ts";
import { agentRunCommand } from "./agent/run.ts";
import { agentStatusCommand } from "./agent/status.ts";

/** `ringwall agent`. */
export function agentCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Manages the agent on this host.\nstatus, counters, routes, names and down need no control plane: they read the " +
        "stored policy, the kernel's ruleset or the running agent.",
    )
    .addCommand(agentJoinCommand(context))
    .addCommand(agentRevokeCommand(context))
    .addCommand(agentRunCommand(context))
    .addCommand(agentContainersCommand(context))
    .addCommand(agentStatusCommand(context))
    .addCommand(agentCountersCommand(context))
    .addCommand(agentRoutesCommand(context))
    .addCommand(agentNamesCommand(context))
    .addCommand(agentPublishNamesCommand(context))
    .addCommand(agentDrainCommand(context))
    .addCommand(agentDownCommand(context));
}
