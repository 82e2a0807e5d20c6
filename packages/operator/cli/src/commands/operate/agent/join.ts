import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { BusError, type JoinOptions, joinHost } from "@ringwall/bus/client";
import {
  AGENT_STATE_DIRECTORY,
  defaultHostId,
  prepareStateDirectory,
} from "@ringwall/host-setup/agent-unit";
import {
  accountOf,
  credentialsFile,
  KeysError,
  keysIn,
  type Login,
  parseJoinToken,
  withPendingKey,
  writeLogin,
} from "@ringwall/keys";
import { isWorkloadId } from "@ringwall/wire";
import { Command, Option } from "commander";
import { decodeInput } from "../../../input/read-input.ts";
import { readStandardInput } from "../../../input/standard-input.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";

interface JoinCommandOptions {
  readonly workload?: string;
  readonly stateDir: string;
  readonly file?: string;
}

const JOIN_LINE_LIMIT_BYTES = 64 * 1024;

/** `ringwall agent join`. */
export function agentJoinCommand(context: CommandContext): Command {
  return new Command("join")
    .summary("enrol this host with a join line from `ringwall token create`")
    .description(
      "Creates a key for this host and has the control plane authorise it for the workload. The join " +
        "line is read from stdin, from a file, or from RINGWALL_JOIN, because arguments are visible to all users " +
        "on the host. During an outage the command retries for a minute; after that, repeat the command with the " +
        "same line. On a host that has joined as this workload, a refused line changes nothing and is no error.",
    )
    .addOption(
      new Option("--workload <id>", "id of this host's workload (default: its name)").env(
        "RINGWALL_WORKLOAD",
      ),
    )
    .addOption(
      new Option("--state-dir <dir>", "where the agent keeps its state")
        .default(AGENT_STATE_DIRECTORY)
        .env("RINGWALL_STATE_DIR"),
    )
    .option("-f, --file <file>", "file with the join line")
    .action((options: JoinCommandOptions, command: Command) =>
      withSession(context, command, (session) => joinThisHost(session, options)),
    );
}

async function joinThisHost(session: Session, options: JoinCommandOptions): Promise<void> {
  const workload = options.workload ?? defaultHostId();
  if (!isWorkloadId(workload)) {
    throw new OperatorError(
      "usage",
      `"${workload}" is not a valid workload id: use 1 to 64 of [a-z0-9_-]`,
      {
        hint: "name this host with --workload",
      },
    );
  }
  const folder = join(options.stateDir, "keys");
  try {
    const text = parseJoinToken(await readJoinLine(session, options.file));
    await prepareStateDirectory(options.stateDir);
    const log = { info: noteLogger(session), warn: noteLogger(session) };
    const signal = session.interrupted;
    const request = { text, workloads: [workload], flags: session.globals, log, signal };
    const { login, changed } = await withPendingKey(folder, request, async (key) => {
      try {
        const joined = await joinHost({ ...request, key });
        await writeLogin(folder, "agents", joined, text.url);
        return { login: joined, changed: true };
      } catch (error) {
        const own = isDenied(error) ? await findValidLogin(folder, request) : undefined;
        if (own === undefined) throw error;
        return { login: own, changed: false };
      }
    });
    session.out.result({ workload, key: login.key.publicKey, folder, changed }, () =>
      changed
        ? [
            `${workload} has joined; its keys are in ${folder}`,
            "start it: systemctl restart ringwall-agent, or ringwall agent run",
          ]
        : [
            `${workload} has already joined; its keys are in ${folder}`,
            "the token was not used; for new keys, create one with --replace",
          ],
    );
  } catch (error) {
    throw joinFailure(error);
  }
}

/** Returns this host's login, if the token's control plane still accepts it for the workload. */
async function findValidLogin(folder: string, request: JoinOptions): Promise<Login | undefined> {
  if (!existsSync(credentialsFile(folder, "agents"))) return undefined;
  const login = keysIn(folder, "agents")();
  if (accountOf(login) !== accountOf(request.text.login)) return undefined;
  try {
    // A renewal to the same key writes nothing.
    await joinHost({ ...request, text: { ...request.text, login }, key: login.key, renews: true });
    return login;
  } catch (error) {
    if (isDenied(error)) return undefined;
    throw error;
  }
}

function isDenied(error: unknown): boolean {
  return error instanceof BusError && error.code === "denied";
}

function noteLogger(session: Session) {
  return (_fields: object, message: string) => session.out.note(message);
}

async function readJoinLine(session: Session, file: string | undefined): Promise<string> {
  if (file !== undefined) {
    if (!existsSync(file)) throw new OperatorError("usage", `${file} does not exist`);
    return decodeInput(file, readFileSync(file));
  }
  return (
    session.context.environment.RINGWALL_JOIN ||
    String(await readStandardInput(session.context, JOIN_LINE_LIMIT_BYTES))
  );
}

function joinFailure(error: unknown): unknown {
  if (error instanceof KeysError) return new OperatorError("usage", error.message);
  if (!(error instanceof BusError)) return error;
  if (error.code === "invalid-option") return new OperatorError("usage", error.message);
  return new OperatorError(isDenied(error) ? "denied" : "transport", error.message);
}
