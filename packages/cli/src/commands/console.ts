import { spawn } from "node:child_process";
import { once } from "node:events";
import { Command, Option } from "commander";
import { connectOperator } from "../connection/bus-operator.ts";
import { checkEnvironment } from "../connection/environment.ts";
import { findBundle } from "../console/find-bundle.ts";
import { readPages } from "../console/pages.ts";
import { CONSOLE_PORT, serveConsole } from "../console/serve-console.ts";
import { connectionArguments, type Globals } from "../globals.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { readPort } from "./options.ts";
import { cliVersion } from "./version.ts";

interface ConsoleOptions {
  readonly port: number;
  readonly open?: boolean;
}

/** `ringwall console`. */
export function consoleCommand(context: CommandContext): Command {
  return new Command("console")
    .summary("view the fleet in a browser")
    .description(
      "Serves a read-only web console on this machine. It shows hosts that need attention, " +
        "which connections are allowed and why, and the rollout of each change.\nAnyone who " +
        "opens the printed URL can read everything that your credentials can. For remote " +
        "access: ssh -L 4280:127.0.0.1:4280 HOST",
    )
    .addOption(
      new Option("--port <port>", "port on 127.0.0.1; 0 picks a free port")
        .default(CONSOLE_PORT)
        .env("RINGWALL_CONSOLE_PORT")
        .argParser((text) => readPort(text, 0)),
    )
    .option("--open", "open the console in the browser")
    .action((options: ConsoleOptions, command: Command) =>
      withSession(context, command, (session) => serve(session, options)),
    );
}

async function serve(session: Session, { port, open }: ConsoleOptions): Promise<void> {
  const { out, globals, interrupted } = session;
  const pages = await readPages(await findBundle());
  await using operator = await connectOperator(globals, out, interrupted);
  await checkEnvironment(operator, globals.environment);
  const options = formatConnectionOptions(globals);
  const about = (taken: number) => ({
    ringwall: `ringwall${options}`,
    command: `ringwall${options} console${taken === CONSOLE_PORT ? "" : ` --port ${taken}`}`,
    version: cliVersion(),
  });
  await using served = await serveConsole({ operator, pages, port, about });
  const { url } = served;
  out.event({ event: "listening", url }, () => [out.paint.bold(url), "press Ctrl-C to stop"]);
  // Pass a single-use invitation instead of the real URL, because every local user can read process
  // arguments.
  if (open === true) openBrowser(served.createOneTimeUrl(), (text) => out.warn(text));
  if (!interrupted.aborted) await once(interrupted, "abort");
}

/** Returns the CLI options that another command needs to reach the same control plane. */
function formatConnectionOptions(globals: Globals): string {
  const { context, prefix } = globals;
  const options = [
    ...(context === undefined ? [] : ["--context", context]),
    ...connectionArguments(globals),
    ...(prefix === "rw" ? [] : ["--prefix", prefix]),
  ];
  return options.map((word) => ` ${shellQuote(word)}`).join("");
}

/** Quotes a shell argument if necessary. */
function shellQuote(word: string): string {
  return /^[\w./:,@=+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

function openBrowser(url: string, warn: (text: string) => void): void {
  const [program, ...words] = process.platform === "darwin" ? ["open"] : ["xdg-open"];
  const child = spawn(program ?? "", [...words, url], { detached: true, stdio: "ignore" });
  child.on("error", () => warn(`could not open a browser with ${program}; open the URL manually`));
  child.unref();
}
