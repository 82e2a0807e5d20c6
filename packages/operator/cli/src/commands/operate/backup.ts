import {
  Archive,
  type ArchiveSummary,
  backUp,
  type Job,
  type PendingState,
  readPendingState,
  restore,
} from "@ringwall/backup";
import { OperatorError } from "@ringwall/basics";
import { count, formatIdList, timeText } from "@ringwall/client";
import { accountOf } from "@ringwall/keys";
import { Command, Option } from "commander";
import { connectOperator } from "../../connection/bus-operator.ts";
import { findContext } from "../../connection/context.ts";
import { foldMessage } from "../../output/fold-line.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { PipedArchive } from "./piped-archive.ts";
import { KEY_PREFIX_LENGTH } from "./token.ts";

/** Progress is printed as whole lines, which also suit the log of a scheduled backup. */
const PROGRESS_INTERVAL_MS = 2000;

interface RestoreOptions {
  readonly check?: boolean;
  readonly replicas?: string;
  readonly otherInstallation?: boolean;
}

/** `ringwall backup`. */
export function backupCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Writes a consistent, checksummed archive of the store. The services may keep running. " +
        "Needs an admin's credentials. The archive has no private keys: back those up separately.",
    )
    .argument("<file>", "the archive, or - for stdout; only a complete backup replaces it")
    .option("--flows", "include the observed flows")
    .action((file: string, options: { flows?: boolean }, command: Command) =>
      withSession(context, command, (session) => runBackup(session, file, options.flows === true)),
    );
}

/** `ringwall restore`. */
export function restoreCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Verifies an archive and restores it into an empty store. NATS must be running and the " +
        "services stopped. Needs an admin's credentials. After an interruption, run it again.",
    )
    .argument("<file>", "an archive from `ringwall backup`, or - for stdin")
    .addOption(
      new Option("--check", "only verify the archive, without connecting").conflicts([
        "replicas",
        "otherInstallation",
      ]),
    )
    .addOption(
      new Option(
        "--replicas <count>",
        "replicas of each stream; by default 3 in a cluster, otherwise 1",
      ).choices(["1", "3", "5"]),
    )
    .option("--other-installation", "accept an archive that was made with other keys")
    .action((file: string, options: RestoreOptions, command: Command) =>
      withSession(context, command, (session) => runRestore(session, file, options)),
    );
}

async function runBackup(session: Session, file: string, flows: boolean): Promise<void> {
  const { globals, out, interrupted } = session;
  if (file === "-" && out.json)
    throw new OperatorError("usage", "--json and the archive cannot both go to stdout", {
      hint: "name a file",
    });
  await using piped = file === "-" ? await PipedArchive.create(process.stdout) : undefined;
  await using operator = await connectOperator(globals, out, interrupted);
  const { waiting, ...summary } = await backUp(operator.bus, piped?.path ?? file, {
    ...createJob(session),
    installation: readInstallation(session),
    environment: globals.environment,
    flows,
  });
  const { data, line } = describeArchive(file, summary);
  if (waiting !== undefined) {
    out.warn(
      `commit ${waiting.commit.sequence} awaits confirmation. After a restore of this backup, you may have to confirm or reject it yourself.`,
    );
  }
  if (piped === undefined) return out.result(data, () => [`wrote ${file}`, line]);
  await piped.writeStandardOutput(interrupted);
  out.note(["wrote the archive to stdout", line]);
}

async function runRestore(session: Session, file: string, options: RestoreOptions): Promise<void> {
  const { globals, out, interrupted } = session;
  const job = createJob(session);
  await using piped = file === "-" ? await PipedArchive.create(process.stdin) : undefined;
  await piped?.readStandardInput(interrupted);
  const name = piped ? "the archive" : file;
  await using archive = await Archive.open(piped?.path ?? file, job);
  const { data, line } = describeArchive(file, archive.summary);
  const pending = describePending(await readPendingState(archive, Date.now()));
  const notes = pending.notes.flatMap((note) => foldMessage(note, out.columns));
  if (options.check) {
    const document = { ...data, ...pending.data, restored: false };
    return out.result(document, () => [`${name} is intact`, line, ...notes]);
  }
  await using operator = await connectOperator(globals, out, interrupted);
  const replicas = await restore(operator.bus, archive, {
    ...job,
    installation: options.otherInstallation ? undefined : readInstallation(session),
    environment: globals.environment,
    replicas: options.replicas === undefined ? undefined : Number(options.replicas),
  });
  out.result({ ...data, ...pending.data, restored: true, replicas }, () => [
    `restored ${name} with ${count(replicas, "replica")}`,
    line,
    ...notes,
    "Start the services, then look for HELD hosts with `ringwall get workloads`.",
  ]);
}

/** Returns the public key of the NATS account that the credentials belong to. */
function readInstallation({ globals }: Session): string {
  return accountOf(findContext(globals).keys());
}

function createJob({ out, interrupted }: Session): Job {
  let printedMs = performance.now();
  return {
    signal: interrupted,
    progress(step, fraction) {
      if (performance.now() - printedMs < PROGRESS_INTERVAL_MS) return;
      printedMs = performance.now();
      out.note(fraction === undefined ? step : `${step}: ${Math.floor(fraction * 100)}%`);
    },
  };
}

function describeArchive(
  file: string,
  { manifest, bytes, checksum }: ArchiveSummary,
): { data: object; line: string } {
  const { streams, ...origin } = manifest;
  const flows = streams.some(({ name }) => name === "FLOWS");
  const size =
    bytes < 2 ** 20 ? `${Math.ceil(bytes / 1024)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
  const environment =
    origin.environment === "" ? "no commits" : `environment ${origin.environment}`;
  return {
    data: { file, bytes, checksum, ...origin, flows },
    line: `  ${environment}, ${timeText(origin.time)}, ${size}, ${flows ? "with" : "without"} flows`,
  };
}

/** Describes what the archive has in progress, and what becomes of it. */
function describePending({ waiting, tokens }: PendingState): { data: object; notes: string[] } {
  const { sequence, author } = waiting?.commit ?? {};
  const keys = tokens.map(({ key }) => key);
  const notes = [
    waiting &&
      `Commit ${sequence} by ${author} awaits confirmation in this backup. It is rolled back only if the control plane knows that nobody confirmed it since. Otherwise it waits for \`ringwall confirm\`, as \`ringwall status\` will show.`,
    keys.length > 0 &&
      `This backup has ${count(keys.length, "join token")} with uses left (${formatIdList(keys.map((key) => key.slice(0, KEY_PREFIX_LENGTH)))}). If the registrar's journal is lost too, later uses and revocations are unknown; check: ringwall token list`,
  ];
  return {
    data: { waiting: waiting ? { sequence, author } : null, usableTokens: keys },
    notes: notes.filter((note) => typeof note === "string"),
  };
}
