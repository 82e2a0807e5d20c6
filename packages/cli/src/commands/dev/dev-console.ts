import { IS_CHECKOUT } from "@ringwall/installation";
import type { BusOperator } from "../../connection/bus-operator.ts";
import { findBundle } from "../../console/find-bundle.ts";
import { readPages } from "../../console/pages.ts";
import { CONSOLE_PORT, type ServedConsole, serveConsole } from "../../console/serve-console.ts";
import { CliError } from "../../errors.ts";
import { commandVersion } from "../version.ts";
import { commandName } from "./command-name.ts";
import { type Reach, reachingCommand } from "./try-commands.ts";

/** Serves the console for `ringwall dev` on the default port, or a free one if that is taken. */
export async function serveDevConsole(operator: BusOperator, reach: Reach): Promise<ServedConsole> {
  const pages = await readPages(await findBundle());
  const about = () => ({
    ringwall: reachingCommand(reach),
    command: IS_CHECKOUT ? "npm start" : `${commandName()} dev`,
    version: commandVersion(),
  });
  const parts = { operator, pages, about };
  try {
    return await serveConsole({ ...parts, port: CONSOLE_PORT });
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return serveConsole({ ...parts, port: 0 });
  }
}
