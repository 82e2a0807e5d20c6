import { OperatorError } from "@ringwall/basics";
import {
  CONSOLE_PORT,
  type ConsoleServer,
  findBundle,
  readPages,
  serveConsole,
} from "@ringwall/console-server";
import { IS_CHECKOUT } from "@ringwall/installation";
import type { BusOperator } from "../../../connection/bus-operator.ts";
import { cliVersion } from "../../other/version.ts";
import { commandName } from "./command-name.ts";
import { cliInvocation, type DevAccess } from "./try-commands.ts";

/** Serves the console for `ringwall dev` on the default port, or a free one if that is taken. */
export async function serveDevConsole(
  operator: BusOperator,
  reach: DevAccess,
): Promise<ConsoleServer> {
  const pages = await readPages(await findBundle());
  const about = () => ({
    ringwall: cliInvocation(reach),
    command: IS_CHECKOUT ? "npm start" : `${commandName()} dev`,
    version: cliVersion(),
  });
  const deps = { operator, pages, about };
  try {
    return await serveConsole({ ...deps, port: CONSOLE_PORT });
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    return serveConsole({ ...deps, port: 0 });
  }
}
