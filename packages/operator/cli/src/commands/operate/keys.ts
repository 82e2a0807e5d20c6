import { basename, dirname, join, resolve } from "node:path";
import { messageOf } from "@ringwall/basics";
import { count } from "@ringwall/client";
import {
  contextFile,
  ignoreLoginsInGit,
  initKeys,
  kubernetesSecrets,
  type RoleName,
  readContext,
  roles,
  withRotatedKey,
  writeKeys,
} from "@ringwall/keys";
import { ignoreServerFolders } from "@ringwall/server-setup";
import { Argument, Command, Option } from "commander";
import { distributeAccounts } from "../../connection/distribute-accounts.ts";
import { withKeyErrors } from "../../input/key-errors.ts";
import { requireRoot } from "../../input/root-keys.ts";
import { verbatim } from "../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";

interface InitCommandOptions {
  readonly url?: string;
  readonly format: "folders" | "kubernetes";
}

const DEFAULT_URL = "nats://127.0.0.1:4222";

/** `ringwall keys init|apply|rotate`. */
export function keysCommand(context: CommandContext): Command {
  const keys = new Command().description("Manages the keys of NATS servers, services and users.");
  const directory = () => new Argument("<directory>", "keys directory, from `ringwall keys init`");
  keys
    .command("init")
    .summary("create all keys for a control plane")
    .description(
      "Creates a folder `root` with the signing keys, a folder `nats` for the servers, and " +
        "one folder for each service, to pass in RINGWALL_KEYS. Existing keys are kept. Keep " +
        "`root` offline: it grants full access.",
    )
    .argument("<directory>", "where the folders are written")
    .option("--url <url>", `NATS URL for services and users (default: ${DEFAULT_URL})`)
    .addOption(
      new Option("--format <format>", "kubernetes: also print the folders as Secrets")
        .choices(["folders", "kubernetes"])
        .default("folders"),
    )
    .action((path: string, options: InitCommandOptions, command: Command) =>
      withSession(context, command, (session) => withKeyErrors(() => init(session, path, options))),
    );
  keys
    .command("apply")
    .summary("push account changes to the running NATS servers")
    .description(
      "Pushes the accounts to the running servers, and writes them into the servers' folders. New " +
        "roles take effect, and revoked users are disconnected. Exits with 7 if a server does not " +
        "confirm them.",
    )
    .addArgument(directory())
    .action((path: string, _options: unknown, command: Command) =>
      withSession(context, command, (session) => withKeyErrors(() => apply(session, path))),
    );
  const rotate = keys
    .command("rotate")
    .summary("replace keys while the old ones stay valid")
    .description("Rotates keys. The old keys stay valid while you distribute the new ones.");
  rotate
    .command("role")
    .summary("create a new key for a role, to apply and then distribute")
    .addArgument(directory())
    .addArgument(new Argument("<role>", "role whose key to rotate").choices(Object.keys(roles(""))))
    .option("--at-once", "invalidate the old key immediately, such as after a leak")
    .action((path: string, role: RoleName, options: { atOnce?: boolean }, command: Command) =>
      withSession(context, command, (session) =>
        withKeyErrors(() => rotateRole(session, path, role, options.atOnce === true)),
      ),
    );
  rotate
    .command("tls")
    .summary("create a new NATS server certificate in the folder `nats`")
    .addArgument(directory())
    .action((path: string, _options: unknown, command: Command) =>
      withSession(context, command, (session) => withKeyErrors(() => rotateTls(session, path))),
    );
  return keys;
}

/** Returns the NATS URL from `--nats-url`, or else from the admin context in the keys directory. */
function resolveNatsUrl({ globals }: Session, directory: string): string {
  return globals.natsUrl ?? readContext(contextFile(join(directory, "admin"))).url;
}

async function init(
  session: Session,
  directory: string,
  options: InitCommandOptions,
): Promise<void> {
  const { out, globals } = session;
  const url = options.url ?? DEFAULT_URL;
  const root = await initKeys(directory, { prefix: globals.prefix, url, nowMs: Date.now() });
  ignoreOlderFolders(session, resolve(directory));
  if (options.format === "kubernetes") {
    const secrets = await kubernetesSecrets(directory, root);
    out.result(secrets, () => verbatim(JSON.stringify(secrets, null, 2)));
    return;
  }
  out.result({ directory }, () => [
    `keys are in ${directory}; keep ${directory}/root offline`,
    `to use them: ringwall --context ${directory}/admin status`,
  ]);
}

/** An older release wrote no `.gitignore`. These folders may belong to another user, so this only warns. */
function ignoreOlderFolders({ out }: Session, directory: string): void {
  try {
    ignoreLoginsInGit(directory);
    // `server init` names its keys directory `keys`, and puts the servers' folders beside it.
    if (basename(directory) === "keys") ignoreServerFolders(dirname(directory));
  } catch (error) {
    out.warn(`Git may not ignore every folder with keys: ${messageOf(error)}`);
  }
}

async function apply(session: Session, directory: string): Promise<void> {
  const url = resolveNatsUrl(session, directory);
  const root = await requireRoot(directory);
  const { accounts, confirmed } = await distributeAccounts(session, { directory, root, url });
  session.out.result({ accounts, servers: confirmed }, () => [
    `${count(confirmed.length, "server")} confirmed ${accounts} accounts`,
  ]);
}

async function rotateRole(
  session: Session,
  directory: string,
  role: RoleName,
  atOnce: boolean,
): Promise<void> {
  const { prefix } = session.globals;
  const options = { prefix, url: resolveNatsUrl(session, directory), nowMs: Date.now() };
  await writeKeys(
    directory,
    withRotatedKey(await requireRoot(directory), prefix, role, atOnce),
    options,
  );
  await initKeys(directory, options);
  session.out.result({ role, atOnce }, () => [
    `${role} has a new key; next: ringwall keys apply ${directory}`,
    "then distribute the folders: services load new keys when they next log in",
  ]);
}

async function rotateTls(session: Session, directory: string): Promise<void> {
  const url = resolveNatsUrl(session, directory);
  await writeKeys(directory, await requireRoot(directory), { url, nowMs: Date.now() });
  session.out.result({ directory }, () => [
    `${directory}/nats has a new certificate: distribute it and reload the servers, one at a time`,
  ]);
}
