import { OperatorError } from "@ringwall/basics";
import type { Bus } from "@ringwall/bus/store";
import { ConfigLog, readConfigRecord, type UnconfirmedCommit } from "@ringwall/streams";
import { ArchiveWriter } from "../archive/archive-writer.ts";
import { ARCHIVED_STREAMS, type ArchiveSummary, type StreamCut } from "../archive/format.ts";
import { type Job, jobFailure, withRetry } from "../job.ts";
import { findStream, findUsedStreams, isRestoreUnfinished } from "../store-state.ts";
import { findCut } from "./find-cut.ts";
import { StreamCopy } from "./stream-copy.ts";

interface BackupOptions extends Job {
  /** The public key of the control plane's NATS account. */
  readonly installation: string;
  /** The environment that the control plane must serve. Default: any. */
  readonly environment?: string | undefined;
  readonly flows: boolean;
}

/** An archive, and the commit that awaited confirmation when it was written. */
interface Backup extends ArchiveSummary {
  readonly waiting: UnconfirmedCommit | undefined;
}

/** Writes a consistent archive of a store that may be in use. Throws OperatorError. */
export async function backUp(bus: Bus, path: string, options: BackupOptions): Promise<Backup> {
  try {
    await withRetry(options, () => checkSource(bus));
    const environment = await withRetry(options, () => readEnvironment(bus));
    if (environment !== "" && environment !== (options.environment ?? environment)) {
      throw new OperatorError(
        "refused",
        `this control plane serves environment "${environment}", not "${options.environment}"`,
      );
    }
    await using writer = await ArchiveWriter.create(path);
    const config = new ConfigLog("ids");
    const streams = await copyStore(bus, writer, config, options);
    const { installation } = options;
    const time = new Date().toISOString();
    const summary = await writer.finish({
      time,
      installation,
      prefix: bus.names.prefix,
      environment,
      streams,
    });
    return { ...summary, waiting: config.unconfirmed };
  } catch (error) {
    throw jobFailure(options, error, "no archive was written or replaced");
  }
}

/** Keeps a scheduled backup from replacing a good archive after the store was lost. */
async function checkSource(bus: Bus): Promise<void> {
  if (await isRestoreUnfinished(bus))
    throw new OperatorError("refused", "a restore into this store is unfinished");
  if ((await findUsedStreams(bus)).length === 0) {
    throw new OperatorError(
      "refused",
      `the store has no data with the prefix "${bus.names.prefix}"`,
    );
  }
}

async function readEnvironment(bus: Bus): Promise<string> {
  if ((await findStream(bus, "CONFIG")) === undefined) return "";
  for (let seq = 1; ; seq += 1) {
    const message = await bus.jsm.streams.getMessage(bus.names.stream("CONFIG"), { seq });
    if (message === null) return "";
    const record = readConfigRecord({ payload: message.data });
    if (record?.case === "commit") return record.value.environment;
  }
}

async function copyStore(
  bus: Bus,
  writer: ArchiveWriter,
  config: ConfigLog,
  options: BackupOptions,
): Promise<StreamCut[]> {
  const streams = ARCHIVED_STREAMS.filter((name) => options.flows || name !== "FLOWS");
  const copies = streams.map(
    (name) =>
      new StreamCopy(name, bus, writer, options, (record) => {
        if (name === "CONFIG") config.fold(record);
      }),
  );
  try {
    // One at a time, so that only one backlog is in flight.
    for (const copy of copies) await copy.start();
    return await findCut(copies);
  } finally {
    for (const copy of copies) copy.close();
  }
}
