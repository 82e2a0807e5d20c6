import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Bus, connectBus, ensureTopology } from "@ringwall/bus";
import type { StreamName } from "@ringwall/streams";
import { type NatsOptions, type NatsServer, startNats } from "@ringwall/test-server";
import { Archive } from "../archive/archive.ts";
import { ArchiveWriter } from "../archive/archive-writer.ts";
import { ARCHIVED_STREAMS, type ArchivedRecord } from "../archive/format.ts";
import { restore } from "../restore/restore.ts";

/** Options that suit both a backup and a restore. */
export const OPTIONS: {
  signal: AbortSignal;
  progress: () => void;
  installation: string;
  flows: boolean;
} = {
  signal: new AbortController().signal,
  progress: (): void => undefined,
  installation: "test",
  flows: false,
};

export async function newArchivePath(): Promise<string> {
  return join(await mkdtemp(join(tmpdir(), "ringwall-backup-")), "archive");
}

/** Writes an archive of the given records, numbered from 1 in each stream. Returns its path. */
export async function writeArchive(
  records: Partial<Record<StreamName, readonly Partial<ArchivedRecord>[]>>,
): Promise<string> {
  const path = await newArchivePath();
  await using writer = await ArchiveWriter.create(path);
  const time = "2020-01-01T00:00:00Z";
  const defaults = {
    timeUnixMs: Date.parse(time),
    subject: "rw.config.commit",
    headers: "",
    payload: Buffer.from("value"),
  };
  const streams = ARCHIVED_STREAMS.map((name) => {
    const own = records[name] ?? [];
    for (const [index, record] of own.entries())
      writer.add(name, { ...defaults, sequence: index + 1, ...record });
    return { name, created: time, lastSequence: own.length, firstSequences: {} };
  });
  await writer.finish({ time, installation: "test", prefix: "rw", environment: "prod", streams });
  return path;
}

/** A real nats-server with empty streams and no services. */
export class TestStore implements AsyncDisposable {
  readonly nats: NatsServer;
  readonly bus: Bus;

  private constructor(nats: NatsServer, bus: Bus) {
    this.nats = nats;
    this.bus = bus;
  }

  static async start(options?: NatsOptions): Promise<TestStore> {
    const nats = await startNats(options);
    const bus = await connectBus({ ...nats.access, name: "test" });
    await ensureTopology(bus);
    return new TestStore(nats, bus);
  }

  async put(subject: string, payload: string | Uint8Array): Promise<void> {
    await this.bus.jsm.jetstream().publish(subject, payload, { timeout: 60_000 });
  }

  /** Returns the payloads of a stream, in order. */
  async values(stream: StreamName): Promise<string[]> {
    const values: string[] = [];
    for (let seq = 1; ;) {
      const query = { seq, next_by_subj: ">" };
      const message = await this.bus.jsm.streams.getMessage(this.bus.names.stream(stream), query);
      if (message === null) return values;
      values.push(message.string());
      seq = message.seq + 1;
    }
  }

  async restore(path: string, options: Partial<Parameters<typeof restore>[2]> = {}): Promise<void> {
    await using archive = await Archive.open(path, OPTIONS);
    await restore(this.bus, archive, { ...OPTIONS, ...options });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.bus.close();
    await this.nats.stop();
  }
}
