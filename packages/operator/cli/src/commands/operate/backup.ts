import {
  Archive,
  type ArchiveSummary,
  backUp,
  isDirectory,
  type Job,
  KEPT_DAYS,
  KEPT_NEWEST,
  type PendingState,
  readPendingState,
  recordBackup,
  repeatDaily,
  restore,
} from "@ringwall/backup";
import { messageOf, OperatorError } from "@ringwall/basics";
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

interface BackupOptions {
  readonly flows?: boolean;
  readonly daily?: boolean;
}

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
        "Needs the keys `backup` or an admin's. The archive has no private keys: back those up separately.\n" +
        "A file is replaced only by a complete archive that has all its history. A directory gets a " +
        `dated file, and keeps the ${KEPT_NEWEST} newest, one for each of ${KEPT_DAYS} days, and any ` +
        "with history that the newer ones lack.",
    )
    .argument("<target>", "a file, a directory, or - for stdout")
    .option("--flows", "include the observed flows")
    .option("--daily", "keep running, and back up into a directory now and every 24 hours")
    .action((target: string, options: BackupOptions, command: Command) =>
      withSession(context, command, (session) =>
        (options.daily ? runDaily : runBackup)(session, target, options),
      ),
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

async function runDaily(session: Session, target: string, options: BackupOptions): Promise<void> {
  const { out, interrupted: signal } = session;
  if (target === "-" || !(await isDirectory(target)))
    throw new OperatorError("usage", `--daily needs a directory, and ${target} is none`);
  if (out.json) throw new OperatorError("usage", "--daily cannot be used with --json");
  await repeatDaily(() => runBackup(session, target, options), {
    signal,
    onFailure: ({ message, details: { lines = [], hint } }) => {
      out.warn(`no backup was made, trying again: ${message}`);
      out.note([...lines, ...(hint === undefined ? [] : [hint])].map((line) => `  ${line}`));
    },
  });
}

async function runBackup(session: Session, target: string, options: BackupOptions): Promise<void> {
  const { globals, out, interrupted } = session;
  if (target === "-" && out.json)
    throw new OperatorError("usage", "--json and the archive cannot both go to stdout", {
      hint: "name a file",
    });
  await using piped = target === "-" ? await PipedArchive.create(process.stdout) : undefined;
  await using operator = await connectOperator(globals, out, interrupted);
  const backup = await backUp(operator.bus, piped?.path ?? target, {
    ...createJob(session),
    installation: readInstallation(session),
    environment: globals.environment,
    flows: options.flows === true,
  });
  const { path, waiting, deleted, irreplaceable, warnings } = backup;
  const { data, line } = describeArchive(path, backup);
  if (waiting !== undefined) {
    out.warn(
      `commit ${waiting.commit.sequence} awaits confirmation. After a restore of this backup, you may have to confirm or reject it yourself.`,
    );
  }
  for (const file of irreplaceable)
    out.warn(`${file} has history that the newer archives lack, so it stays until you remove it`);
  for (const warning of warnings) out.warn(warning);
  await piped?.writeStandardOutput(interrupted);
  await recordBackup(operator.bus).catch((error: unknown) =>
    out.warn(`\`ringwall status\` will not know of this backup: ${messageOf(error)}`),
  );
  if (piped !== undefined) return out.note(["wrote the archive to stdout", line]);
  out.result({ ...data, ...(path !== target && { deleted, irreplaceable }) }, () => [
    `wrote ${path}`,
    line,
    ...(deleted.length > 0 ? [`deleted ${count(deleted.length, "older archive")}`] : []),
  ]);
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
