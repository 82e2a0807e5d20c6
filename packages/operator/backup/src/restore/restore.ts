import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import { type Bus, chooseReplicas, ensureTopology, isStreamNotFound } from "@ringwall/bus/store";
import { RESTORE_METADATA, STREAMS, type StreamName, streamSettings } from "@ringwall/streams";
import type { Archive } from "../archive/archive.ts";
import { type Job, jobFailure, withRetry } from "../job.ts";
import { findStream, isRestoreUnfinished } from "../store-state.ts";
import { awaitReplicas } from "./await-replicas.ts";
import {
  checkCompatible,
  checkEmpty,
  checkServicesStopped,
  claimRestore,
  type ExpectedOrigin,
} from "./check-target.ts";
import { loadStream } from "./load-stream.ts";

/** The server abandons an upload after five idle seconds, and may then delete a stream of that name. */
const ABANDONED_UPLOAD_MS = 6000;

interface RestoreOptions extends Job, ExpectedOrigin {
  /** Default: 3 in a cluster, otherwise 1. */
  readonly replicas?: number | undefined;
}

/**
 * Restores an archive into an empty store, or into one whose restore is unfinished. Returns the
 * number of replicas. Idempotent until a service writes to the store. Throws OperatorError.
 */
export async function restore(
  bus: Bus,
  archive: Archive,
  options: RestoreOptions,
): Promise<number> {
  let hint = "nothing was changed";
  try {
    // First wait for JetStream: until a cluster has formed, its servers don't see each other's clients.
    await withRetry(options, () => bus.jsm.getAccountInfo());
    checkCompatible(bus, archive.summary.manifest, options);
    const streams = await withRetry(options, () =>
      Promise.all(STREAMS.map((name) => findStream(bus, name))),
    );
    const replicas = chooseReplicas(bus.nc, options.replicas, streams);
    using _claim = await claimRestore(bus);
    await checkServicesStopped(bus);
    const state = await withRetry(options, () => inspectTarget(bus, archive, replicas));
    hint = "the restore is unfinished: run the command again";
    if (state === "empty") await lockStore(bus, replicas, options);
    if (state === "unfinished") {
      options.progress("discarding an unfinished restore");
      await delay(ABANDONED_UPLOAD_MS, undefined, { signal: options.signal });
    }
    if (state !== "restored") {
      await loadStreams(bus, archive, replicas, options);
      await deleteStream(bus, "OWNERS", options);
    }
    await withRetry(options, () => ensureTopology(bus, { replicas }));
    return replicas;
  } catch (error) {
    throw jobFailure(options, error, hint);
  }
}

async function inspectTarget(
  bus: Bus,
  archive: Archive,
  replicas: number,
): Promise<"unfinished" | "restored" | "empty"> {
  if (await isRestoreUnfinished(bus)) return "unfinished";
  if (await matchesArchive(bus, archive, replicas)) return "restored";
  await checkEmpty(bus);
  return "empty";
}

/** Returns whether the streams were restored from this archive, and not written to since. */
async function matchesArchive(bus: Bus, { summary }: Archive, replicas: number): Promise<boolean> {
  for (const { name, lastSequence } of summary.manifest.streams) {
    const info = await findStream(bus, name);
    if (info?.config.metadata?.[RESTORE_METADATA.archive] !== summary.checksum) return false;
    if (info.state.last_seq !== lastSequence || info.config.num_replicas !== replicas) return false;
  }
  return true;
}

/**
 * Replaces OWNERS with a marker on disk, which keeps services from starting. Releases that don't know
 * the marker refuse it too, because it has no partition count.
 */
async function lockStore(bus: Bus, replicas: number, job: Job): Promise<void> {
  await deleteStream(bus, "OWNERS", job);
  const marker = {
    name: bus.names.stream("OWNERS"),
    num_replicas: replicas,
    metadata: { [RESTORE_METADATA.unfinished]: randomUUID() },
  };
  await withRetry(job, async () => {
    await checkServicesStopped(bus);
    await bus.jsm.streams.add(marker);
  });
  try {
    // A service may have started just before the marker existed.
    await checkServicesStopped(bus);
    await withRetry(job, () => checkEmpty(bus));
  } catch (error) {
    if (error instanceof OperatorError) await deleteStream(bus, "OWNERS", job);
    throw error;
  }
}

async function loadStreams(bus: Bus, archive: Archive, replicas: number, job: Job): Promise<void> {
  const { streams } = archive.summary.manifest;
  for (const name of STREAMS) if (name !== "OWNERS") await deleteStream(bus, name, job);
  // CONFIG goes last: without it, a service that reconnects can render nothing before it sees the marker.
  for (const [name, settings] of [...streamSettings(bus.names, replicas)].reverse()) {
    const cut = streams.find((stream) => stream.name === name);
    if (cut !== undefined) await loadStream(bus, archive, cut, settings, job);
  }
  for (const { name } of streams) await awaitReplicas(bus, name, job);
  if (!(await withRetry(job, () => matchesArchive(bus, archive, replicas)))) {
    throw new Error("the restored streams differ from the archive");
  }
}

async function deleteStream(bus: Bus, stream: StreamName, job: Job): Promise<void> {
  await withRetry(job, () =>
    bus.jsm.streams.delete(bus.names.stream(stream)).catch((error: unknown) => {
      if (!isStreamNotFound(error)) throw error;
    }),
  );
}
