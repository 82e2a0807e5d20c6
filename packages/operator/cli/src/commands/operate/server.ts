import { existsSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { join, resolve } from "node:path";
import { messageOf, OperatorError } from "@ringwall/basics";
import type { SharedOptions } from "@ringwall/console-server";
import {
  findDefaultKeys,
  findProgram,
  provideNatsServer,
  SERVER_DIRECTORY,
  setDefaultKeys,
} from "@ringwall/installation";
import {
  ENVIRONMENT_FILE,
  folderOf,
  type Installation,
  listOmissions,
  natsUrl,
  omissionText,
  parseAddress,
  parseCluster,
  readConsoleSetup,
  readSingleServer,
  requireEmpty,
  requireHostsUrl,
  type Server,
  type SingleServer,
  SYSTEM_STORE,
  serverName,
  serviceProgram,
  writeInstallation,
} from "@ringwall/server-setup";
import type { Address } from "@ringwall/text-formats";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { Command, Option } from "commander";
import { withKeyErrors } from "../../input/key-errors.ts";
import { requireRoot } from "../../input/root-keys.ts";
import { joinedSteps, nextSteps } from "../../output/server-next-steps.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { sharedOptions } from "../shared/console-options.ts";
import { readSeconds } from "../shared/options.ts";
import { checkJoinable, joinOwnHost } from "./server-join.ts";
import { type ReplaceOptions, replaceServer } from "./server-replace.ts";

interface InitOptions extends SharedOptions {
  readonly url?: string;
  readonly cluster?: string;
  readonly from?: string;
  readonly dir?: string;
  readonly systemd: boolean;
  readonly join?: boolean;
}

const LOOPBACK = "127.0.0.1";
const CLUSTER_DIRECTORY = "ringwall-cluster";
const REPLACE_WAIT_SECONDS = 1800;

/** `ringwall server init|replace`. */
export function serverCommand(context: CommandContext): Command {
  const server = new Command();
  const initCommand = server
    .command("init")
    .summary("write the keys, configuration and systemd units of a control plane")
    .description(
      "Writes keys, a NATS configuration, systemd units and an admin context into an empty " +
        "directory, and prints the next steps. It never overwrites an installation, and starts nothing without --join.\n" +
        "With --public-url and the sign-in options, it also sets up a shared web console.",
    )
    .addOption(
      new Option(
        "--join",
        "also start it, make this machine its first host, and follow its containers; without --url, no other host can join",
      ).conflicts(["cluster", "from", "systemd"]),
    )
    .option("--url <host>", "HOST or HOST:PORT at which your hosts reach the control plane")
    .option("--cluster <a,b,c>", "write one folder for each of three servers, each HOST[:PORT]")
    .option("--from <directory>", "with --cluster: keep the keys and options of this single server")
    .option(
      "--dir <directory>",
      `where to write (default: ${SERVER_DIRECTORY}; with --cluster, ./${CLUSTER_DIRECTORY})`,
    )
    .option("--no-systemd", "write no systemd units; keep the NATS data in the server's folder")
    .action((options: InitOptions, command: Command) =>
      withSession(context, command, (session) =>
        withKeyErrors(() => (options.join ? initAndJoin : init)(session, options)),
      ),
    );
  for (const option of sharedOptions()) initCommand.addOption(option);
  server
    .command("replace")
    .summary("replace or reinstall one server of a cluster")
    .description(
      "Writes the new server's folder, and waits until you have started it. Then removes the old " +
        "server from the cluster, and waits until the new one has every replica. Needs the root " +
        "keys, and the other two servers. You can run it again at any point.",
    )
    .argument("<old>", "the server to replace, as HOST[:PORT]")
    .argument("[new]", "the new server's address (default: the same)")
    .option("--dir <directory>", "where `server init --cluster` wrote", CLUSTER_DIRECTORY)
    .option("--prepare", "stop after writing the folder")
    .option(
      "--wait <seconds>",
      "exit with 7 if the new server is not current by then",
      readSeconds,
      REPLACE_WAIT_SECONDS,
    )
    .action((former: string, next: string | undefined, options: ReplaceOptions, command: Command) =>
      withSession(context, command, (session) =>
        withKeyErrors(() => replaceServer(session, former, next, options)),
      ),
    );
  return server;
}

async function init(session: Session, options: InitOptions): Promise<void> {
  const { installation, isDefaultContext } = await writeServers(session, options);
  const { directory, url, servers } = installation;
  const folders = servers.map((server) => folderOf(installation, server));
  session.out.result(
    { directory, url, context: adminOf(directory), isDefaultContext, folders },
    () => nextSteps(installation, isDefaultContext),
  );
}

const adminOf = (directory: string) => join(directory, "keys", "admin");

/** Without options for a new server, it goes on with the one that the directory has. */
async function initAndJoin(session: Session, options: InitOptions): Promise<void> {
  const directory = resolve(options.dir ?? SERVER_DIRECTORY);
  const id = checkJoinable(directory);
  const isAsItIs = options.url === undefined && options.publicUrl === undefined;
  const written =
    isAsItIs && existsSync(join(directory, ENVIRONMENT_FILE))
      ? undefined
      : await writeServers(session, { url: LOOPBACK, ...options });
  const server = await readSingleServer(directory);
  if (written === undefined) requireSameNames(session.globals, server, "--join");
  const again = `ringwall server init --join${options.dir === undefined ? "" : ` --dir ${quoteShellWord(directory)}`}`;
  const host = await joinOwnHost(session, server, id).catch((error: unknown) => {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    const { lines = [], hint } = error.details;
    const details = {
      lines: hint === undefined ? lines : [...lines, hint],
      hint: `then go on with: ${again}`,
    };
    throw new OperatorError(error.code, error.message, details);
  });
  const isDefaultContext = findDefaultKeys() === join(directory, "keys");
  const document = {
    directory,
    url: server.url,
    context: adminOf(directory),
    isDefaultContext,
    folders: [directory],
    host,
  };
  session.out.result(document, () =>
    joinedSteps(server, host, isDefaultContext, written?.installation.servers),
  );
}

async function writeServers(
  session: Session,
  options: InitOptions,
): Promise<{ readonly installation: Installation; readonly isDefaultContext: boolean }> {
  const { out, globals } = session;
  const { addresses, url } = readAddresses(options);
  const isCluster = addresses.length > 1;
  const directory = resolve(options.dir ?? (isCluster ? CLUSTER_DIRECTORY : SERVER_DIRECTORY));
  const origin = await readOrigin(session, options, directory);
  if (origin !== undefined) requireHostsUrl(origin, `${url},${natsUrl(addresses)}`);
  const { prefix, environment } = origin ?? globals;
  await checkNames(prefix, environment);
  const consoleSetup = await readConsoleSetup(options, session.context.environment);
  const keptConsole = origin && keptConsoleOf(origin, options);
  if (keptConsole && consoleSetup) {
    throw new OperatorError("usage", `${options.from} has a console, which the cluster keeps`, {
      hint: "leave out the console's options",
    });
  }
  await requireEmpty(
    directory,
    "`server init` never overwrites; choose another --dir, or give only --join to use it",
  );
  if (options.systemd && directory === SERVER_DIRECTORY) {
    await requireEmpty(
      SYSTEM_STORE,
      "new keys cannot open this NATS data; restore its keys or move it",
    );
  }
  const systemd = options.systemd
    ? {
        directory: isCluster ? SERVER_DIRECTORY : directory,
        controlPlane: serviceProgram(process.execPath, findProgram("control-plane")),
        cli: serviceProgram(process.execPath, findProgram("ringwall")),
      }
    : undefined;
  const nats = await provideNatsServer(session.context.environment, (text) => out.note(text));
  const natsServer = await realpath(nats.path);
  const servers = addresses.map((address, index): Server => {
    const peers = addresses.filter((other) => other !== address);
    const name = serverName(address, peers);
    // Sessions are in the console's memory, so only one server of a cluster runs it.
    const console = index === 0 && { console: consoleSetup, keptConsole };
    const shared = { prefix, environment, natsServer, systemd, keptVariables: origin?.variables };
    return { name, address, peers, ...shared, ...console };
  });
  const installation = { directory, url, prefix, servers, origin };
  await writeInstallation(installation);

  const keys = join(directory, "keys");
  const isDefaultContext = await setDefaultKeys(keys).catch((error: unknown) => {
    out.warn(`could not make this the default context: ${messageOf(error)}`);
    return false;
  });
  const [first] = servers;
  const omissions =
    origin && first ? await listOmissions(origin, folderOf(installation, first)) : [];
  for (const omission of omissions)
    out.warn(`not copied to the servers: ${omissionText(omission)}`);
  return { installation, isDefaultContext };
}

/** Reads and checks the single server of `--from`, if there is one. */
async function readOrigin(
  { globals }: Session,
  { from, cluster }: InitOptions,
  directory: string,
): Promise<SingleServer | undefined> {
  if (from === undefined) return undefined;
  if (cluster === undefined) throw new OperatorError("usage", "--from needs --cluster");
  const origin = await readSingleServer(resolve(from));
  if (directory.startsWith(`${origin.directory}/`))
    throw new OperatorError("usage", `choose a --dir outside ${origin.directory}`);
  requireSameNames(globals, origin, "--from");
  await requireRoot(join(origin.directory, "keys"));
  return origin;
}

function requireSameNames(globals: Session["globals"], server: SingleServer, flag: string): void {
  const { prefix, environment = server.environment } = globals;
  if (["rw", server.prefix].includes(prefix) && environment === server.environment) return;
  throw new OperatorError("usage", `${flag} keeps the server's --prefix and --env; leave them out`);
}

function keptConsoleOf(
  { consoleVariables: variables }: SingleServer,
  { systemd }: InitOptions,
): Server["keptConsole"] {
  if (variables === undefined) return undefined;
  const program = systemd ? serviceProgram(process.execPath, findProgram("ringwall")) : undefined;
  return { variables, program };
}

/** Returns the servers, and the URL for clients: `--url` if given, or else all servers. */
function readAddresses({ url, cluster }: InitOptions): { addresses: Address[]; url: string } {
  if (cluster !== undefined) {
    const addresses = parseCluster(cluster);
    return { addresses, url: natsUrl(url?.split(",").map(parseAddress) ?? addresses) };
  }
  if (url === undefined) {
    throw new OperatorError("usage", "--url, --cluster or --join is required", {
      hint: "name this server with --url, or for this machine alone: ringwall server init --join",
    });
  }
  const addresses = [parseAddress(url)];
  return { addresses, url: natsUrl(addresses) };
}

/** Rejects names that the services would reject at start. */
async function checkNames(prefix: string, environment: string | undefined): Promise<void> {
  const { serviceOptions } = await import("@ringwall/bus");
  try {
    serviceOptions([`--prefix=${prefix}`, ...(environment ? [`--env=${environment}`] : [])], {});
  } catch (error) {
    throw new OperatorError("usage", messageOf(error));
  }
}
