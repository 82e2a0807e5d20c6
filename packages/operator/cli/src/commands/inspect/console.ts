import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  CALLBACK_PATH,
  CONSOLE_PORT,
  findBundle,
  parseListenAddress,
  readClientSecret,
  readPages,
  readSharedSettings,
  requireContainer,
  SHARED_OPTION_NAMES,
  type SharedOptions,
  type SharedSettings,
  serveConsole,
} from "@ringwall/console-server";
import type { Address } from "@ringwall/text-formats";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { Command, Option } from "commander";
import { connectOperator } from "../../connection/bus-operator.ts";
import { checkEnvironment } from "../../connection/environment.ts";
import { connectionArguments, type Globals } from "../../globals.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { cliVersion } from "../other/version.ts";
import { sharedOptions } from "../shared/console-options.ts";
import { readPort } from "../shared/options.ts";

interface ConsoleOptions extends SharedOptions {
  readonly port: number;
  readonly open?: boolean;
  readonly inContainer?: boolean;
}

/** `ringwall console`. */
export function consoleCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Serves a read-only web console on this machine. It shows hosts that need attention, " +
        "which connections are allowed and why, and the rollout of each change.\nAnyone who " +
        "opens the printed URL can read everything that your credentials can. For remote " +
        "access: ssh -L 4280:127.0.0.1:4280 HOST\nTo share it with a team, use --listen " +
        "with OpenID Connect sign-in and TLS.",
    )
    .addOption(
      new Option("--port <port>", "port on 127.0.0.1; 0 picks a free port")
        .default(CONSOLE_PORT)
        .env("RINGWALL_CONSOLE_PORT")
        .argParser((text) => readPort(text, 0)),
    )
    .option("--open", "open the console in the browser")
    .addOption(
      new Option(
        "--in-container",
        "listen on the container's interfaces; publish the same port on the host's 127.0.0.1 only",
      ).conflicts(["open", ...SHARED_OPTION_NAMES]),
    )
    .action((options: ConsoleOptions) =>
      withSession(context, command, (session) => {
        const address = parseListenAddress(options.listen || "127.0.0.1", options.port);
        const settings = readSharedSettings(options, address);
        if (settings === undefined) return servePersonal(session, address, options);
        return serveShared(session, settings, options);
      }),
    );
  for (const option of sharedOptions()) command.addOption(option);
  return command;
}

async function serveShared(
  session: Session,
  settings: SharedSettings,
  options: ConsoleOptions,
): Promise<void> {
  const { out, globals, interrupted } = session;
  const { environment } = session.context;
  const clientSecret = await readClientSecret(options, environment);
  const pages = await readPages(await findBundle());
  // Imported here, so that other commands do not load the OpenID Connect library.
  const { serveSharedConsole } = await import("@ringwall/console-server/shared");
  await using operator = await connectOperator(globals, out, interrupted);
  await checkEnvironment(operator, globals.environment, out);
  // Users run the copied commands with their own credentials, so the server's options stay here.
  const ringwall = `ringwall${formatPrefix(globals)}`;
  const about = { ringwall, command: "", version: cliVersion() };
  const log = (message: string) => out.note(message);
  const deps = { operator, pages, settings, clientSecret, environment, about, log };
  await using served = await serveSharedConsole(deps);
  const { url } = served;
  const redirectUri = new URL(CALLBACK_PATH, url).href;
  out.event({ event: "listening", url, redirectUri }, () => [
    out.paint.bold(url),
    `redirect URI for your provider: ${redirectUri}`,
  ]);
  if (options.open === true) openBrowser(url, (text) => out.warn(text));
  if (!interrupted.aborted) await once(interrupted, "abort");
}

async function servePersonal(
  session: Session,
  { host, port }: Address,
  { open, inContainer = false }: ConsoleOptions,
): Promise<void> {
  if (inContainer) requireContainer();
  const { out, globals, interrupted } = session;
  const pages = await readPages(await findBundle());
  await using operator = await connectOperator(globals, out, interrupted);
  await checkEnvironment(operator, globals.environment, out);
  // The container's paths and host names mean nothing where users run the copied commands.
  const options = inContainer ? formatPrefix(globals) : formatConnectionOptions(globals);
  const listen =
    host === "127.0.0.1" ? "" : ` --listen ${quoteShellWord(host === "::1" ? "[::1]" : host)}`;
  const about = (taken: number) => ({
    ringwall: `ringwall${options}`,
    command: inContainer
      ? "docker compose up"
      : `ringwall${options} console${listen}${taken === CONSOLE_PORT ? "" : ` --port ${taken}`}`,
    version: cliVersion(),
  });
  await using served = await serveConsole({ operator, pages, host, port, inContainer, about });
  const { url } = served;
  out.event({ event: "listening", url }, () =>
    inContainer ? [`Open the console: ${url}`] : [out.paint.bold(url), "press Ctrl-C to stop"],
  );
  // Pass a single-use invitation instead of the real URL, because every local user can read process
  // arguments.
  if (open === true) openBrowser(served.createOneTimeUrl(), (text) => out.warn(text));
  if (!interrupted.aborted) await once(interrupted, "abort");
}

/** Returns the CLI options that another command needs to reach the same control plane. */
function formatConnectionOptions(globals: Globals): string {
  const { context } = globals;
  const options = [
    ...(context === undefined ? [] : ["--context", context]),
    ...connectionArguments(globals),
  ];
  return options.map((word) => ` ${quoteShellWord(word)}`).join("") + formatPrefix(globals);
}

function formatPrefix({ prefix }: Globals): string {
  return prefix === "rw" ? "" : ` --prefix ${quoteShellWord(prefix)}`;
}

function openBrowser(url: string, warn: (text: string) => void): void {
  const [program, ...openerArgs] = process.platform === "darwin" ? ["open"] : ["xdg-open"];
  const child = spawn(program ?? "", [...openerArgs, url], { detached: true, stdio: "ignore" });
  child.on("error", () => warn(`could not open a browser with ${program}; open the URL manually`));
  child.unref();
}
