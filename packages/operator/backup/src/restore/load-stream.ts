import { type Bus, restoreStream } from "@ringwall/bus/store";
import { RESTORE_METADATA, type StreamSettings } from "@ringwall/streams";
import type { Archive } from "../archive/archive.ts";
import type { ArchivedRecord, StreamCut } from "../archive/format.ts";
import type { Job } from "../job.ts";
import { encodeSnapshot } from "./snapshot.ts";

/** Creates one stream with its records from the archive. */
export async function loadStream(
  bus: Bus,
  archive: Archive,
  cut: StreamCut,
  settings: StreamSettings,
  job: Job,
): Promise<void> {
  const replaced = settings.allow_msg_ttl ? await findReplaced(archive.records(cut)) : undefined;
  const progress = (fraction: number) => job.progress(`restoring ${cut.name}`, fraction);
  async function* records(): AsyncGenerator<ArchivedRecord> {
    for await (const record of archive.records(cut, progress)) {
      job.signal.throwIfAborted();
      if (!replaced?.has(record.sequence)) yield record;
    }
  }
  const metadata = { ...settings.metadata, [RESTORE_METADATA.archive]: archive.summary.checksum };
  const state = { first_seq: Math.min(1, cut.lastSequence), last_seq: cut.lastSequence };
  const stream = { config: { ...settings, metadata }, state, created: cut.created };
  job.signal.throwIfAborted();
  await bus.rejectOnReconnect(restoreStream(bus.nc, stream, encodeSnapshot(state, records())));
}

/**
 * Returns the sequences of a bucket's values that were replaced or removed during the backup. The
 * server skips a removal marker that has expired since, which would bring the value before it back.
 */
async function findReplaced(records: AsyncIterable<ArchivedRecord>): Promise<ReadonlySet<number>> {
  const values = new Map<string, number>();
  const replaced = new Set<number>();
  for await (const { subject, sequence, payload } of records) {
    const previous = values.get(subject);
    if (previous !== undefined) replaced.add(previous);
    if (payload.length === 0) values.delete(subject);
    else values.set(subject, sequence);
  }
  return replaced;
}
