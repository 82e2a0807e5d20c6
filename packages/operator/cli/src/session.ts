import type { Readable } from "node:stream";
import type { Bus } from "@ringwall/bus/client";
import type { ChangeContext } from "@ringwall/changes";
import { type Operator, timeText } from "@ringwall/client";
import type { Command } from "commander";
import { BusOperator, connectOperator } from "./connection/bus-operator.ts";
import { type CommandTrace, startTrace, TracedOperator } from "./connection/command-trace.ts";
import { CommitTimer } from "./connection/commit-timer.ts";
import { requireEnvironment } from "./connection/environment.ts";
import { InterruptibleOperator } from "./connection/interruptible-operator.ts";
import { NO_ACCESS, readAccess } from "./connection/own-access.ts";
import { SampleNoticeOperator } from "./connection/sample-notice.ts";
import { SnapshotOperator } from "./connection/snapshot-file.ts";
import { type Globals, globalsOf } from "./globals.ts";
import { loadFailureReport } from "./load-failure-report.ts";
import { Out, type TextSink } from "./output/out.ts";
import { Progress } from "./output/progress.ts";

/** Process-level dependencies that are injected into every command. */
export interface CommandContext {
  /** Replaces the process's stdin for documents and other text. */
  readonly stdin?: Readable;
  readonly stdout: TextSink;
  readonly stderr: TextSink;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Aborted by the first Ctrl-C or SIGTERM. */
  readonly interrupted: AbortSignal;
  /** Replaces the connection over NATS. */
  readonly connect?: (globals: Globals, out: Out, signal: AbortSignal) => Promise<Operator>;
}

/** The state of one command invocation. */
export interface Session extends ChangeContext {
  readonly out: Out;
  readonly globals: Globals;
  readonly context: CommandContext;
  /** Aborted by the first Ctrl-C or SIGTERM. */
  readonly interrupted: AbortSignal;
  /** The NATS connection of `operator`. Undefined until it has connected, or if it has none. */
  readonly bus: () => Bus | undefined;
  /** When the command sent its commit, by `performance.now()`. Undefined if it has stored none. */
  readonly commitSentAtMs: () => number | undefined;
}

/** Runs `work` with the command's options and closes the connection afterwards. */
export async function withSession(
  context: CommandContext,
  command: Command,
  work: (session: Session) => Promise<void>,
  settings?: Pick<Globals, "patienceMs">,
): Promise<void> {
  // A package upgrade can remove the file while a command runs, so load it before it is needed.
  await loadFailureReport();
  const globals = { ...globalsOf(command), ...settings };
  const out = new Out({
    stdout: context.stdout,
    stderr: context.stderr,
    json: globals.json,
    colour: globals.colour,
    environment: context.environment,
  });
  const trace = await startTrace(command, context.environment, (text) => out.warn(text));
  let connecting: Promise<Operator> | undefined;
  let timer: CommitTimer | undefined;
  let bus: Bus | undefined;
  const commitSentAtMs = () => timer?.sentAtMs;
  const operator = () => {
    connecting ??= connect(context, globals, out, trace).then((connected) => {
      bus = connected.bus;
      timer = new CommitTimer(connected.operator);
      return timer;
    });
    return connecting;
  };
  try {
    await work({
      out,
      globals,
      context,
      interrupted: context.interrupted,
      operator,
      bus: () => bus,
      commitSentAtMs,
      isSnapshot: false,
      access: () => readAccess({ context, globals }),
      warn: (text) => out.warn(text),
      progress: () => new Progress({ context, out }),
    });
  } catch (error) {
    trace?.failed(error);
    throw error;
  } finally {
    const opened = await connecting?.catch(() => undefined);
    await Promise.all([opened?.[Symbol.asyncDispose](), trace?.end()]);
  }
}

/** Returns a session that reads the snapshot `file`, if given, instead of the control plane. */
export async function withSnapshot(session: Session, file: string | undefined): Promise<Session> {
  if (file === undefined) return session;
  const estate = await SnapshotOperator.open(file);
  const operator = await requireEnvironment(estate, session.globals.environment);
  session.out.note(`using snapshot ${file}, written ${timeText(estate.time.toISOString())}`);
  return {
    ...session,
    operator: () => Promise.resolve(operator),
    isSnapshot: true,
    access: () => NO_ACCESS,
  };
}

async function connect(
  context: CommandContext,
  globals: Globals,
  out: Out,
  trace: CommandTrace | undefined,
): Promise<{ operator: Operator; bus: Bus | undefined }> {
  const operator = await (context.connect ?? connectOperator)(globals, out, context.interrupted);
  let checked: Operator;
  try {
    checked = await requireEnvironment(operator, globals.environment);
  } catch (error) {
    await operator[Symbol.asyncDispose]();
    throw error;
  }
  const traced = trace === undefined ? checked : new TracedOperator(checked, trace.traceparent);
  const note = (text: string) => out.note(text);
  const noticed = new SampleNoticeOperator(traced, note);
  return {
    operator: new InterruptibleOperator(noticed, context.interrupted, note),
    bus: operator instanceof BusOperator ? operator.bus : undefined,
  };
}
