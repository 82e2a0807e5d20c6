import { Command } from "commander";
import type { CommandContext } from "../../session.ts";
import { getConfigurationCommands } from "./get/configuration.ts";
import { getEndpointsCommand } from "./get/endpoints.ts";
import { getGrantsCommand } from "./get/grants.ts";
import { getPolicyCommand } from "./get/policy.ts";
import { getPortsCommand } from "./get/ports.ts";
import { getRowsCommand } from "./get/rows.ts";
import { getWorkloadsCommand } from "./get/workloads.ts";

/** `ringwall get`: lists registry entries, configuration and rendered policies. */
export function getCommand(context: CommandContext): Command {
  const get = new Command().description("Lists workloads, endpoints, configuration and policies.");
  get.addCommand(getWorkloadsCommand(context));
  get.addCommand(getEndpointsCommand(context));
  get.addCommand(getPortsCommand(context));
  get.addCommand(getRowsCommand(context));
  for (const command of getConfigurationCommands(context)) get.addCommand(command);
  get.addCommand(getGrantsCommand(context));
  get.addCommand(getPolicyCommand(context));
  return get;
}
