/**
 * The stored form of a snapshot of REGISTRY: the records that the stream held before a *start record*.
 * See ADR 59.
 */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { type Headers, readLast, type StoredRecord, type Task } from "@ringwall/actor";
import { HEADER } from "../headers.ts";
import type { Names } from "../names.ts";
import { readObject } from "../objects.ts";
import { MARKER_TTL_MS } from "./registry-values.ts";

/** Shorter than a marker's life. While a start record exists, no later removal has expired. */
export const SNAPSHOT_TTL_MS = MARKER_TTL_MS / 2;

/** A reader handles one chunk in a step. */
const CHUNK_BYTES = 512 * 1024;
const DIGEST_BYTES = 32;

/** A record without its payload, which follows the chunk's rows. */
type Row = [key: string, sequence: number, timeUnixMs: number, headers: Headers, length: number];

/** A complete snapshot that belongs to the stream's start record. */
export interface Snapshot {
  readonly start: StoredRecord;
  /** Compressed. `decodeChunk` returns their records, which are in the order of the stream. */
  readonly chunks: readonly Uint8Array[];
}

/** Collects records in the order of the stream, and keeps them compressed. */
export class SnapshotEncoder {
  readonly #keyStart: number;
  readonly #chunks: Uint8Array[] = [];
  #records: StoredRecord[] = [];
  #bytes = 0;

  constructor(names: Names) {
    this.#keyStart = names.registryAll.length - 1;
  }

  add(record: StoredRecord): void {
    this.#records.push(record);
    this.#bytes += record.subject.length + record.payload.length;
    if (this.#bytes >= CHUNK_BYTES) this.#flush();
  }

  /** Returns the object to store: a digest, and then the start record's id and each chunk. */
  finish(start: StoredRecord): Uint8Array {
    this.#flush();
    const writer = new BinaryWriter().string(startId(start));
    for (const chunk of this.#chunks) writer.bytes(chunk);
    const content = writer.finish();
    return Buffer.concat([hash("sha256", content, "buffer"), content]);
  }

  #flush(): void {
    const rows = this.#records.map(({ subject, sequence, timeUnixMs, headers, payload }): Row => {
      const kept = Object.fromEntries(Object.entries(headers).filter(([name]) => isKept(name)));
      return [subject.slice(this.#keyStart), sequence, timeUnixMs, kept, payload.length];
    });
    const payloads = this.#records.map(({ payload }) => payload);
    const chunk = Buffer.concat([Buffer.from(`${JSON.stringify(rows)}\n`), ...payloads]);
    this.#chunks.push(zstdCompressSync(chunk));
    this.#records = [];
    this.#bytes = 0;
  }
}

/** Leaves out the headers that only concern the write, and would not compress. */
function isKept(name: string): boolean {
  const isOfWrite = name === HEADER.write || name === HEADER.trace;
  return !isOfWrite && !name.startsWith("Nats-Expected-") && !name.startsWith("Nats-Batch-");
}

/** Returns a chunk's records. Throws if it is malformed. */
export function decodeChunk(names: Names, chunk: Uint8Array): StoredRecord[] {
  const bytes = zstdDecompressSync(chunk);
  const head = names.registryAll.slice(0, -1);
  let end = bytes.indexOf("\n") + 1;
  const rows: Row[] = JSON.parse(bytes.toString("utf8", 0, end));
  return rows.map(([key, sequence, timeUnixMs, headers, length]) => {
    const payload = new Uint8Array(bytes.buffer, bytes.byteOffset + end, length);
    end += length;
    return { subject: head + key, sequence, timeUnixMs, headers, payload };
  });
}

/** Identifies a start record, even in a stream that has reused its sequence. */
export function startId({ sequence, headers }: StoredRecord): string {
  return `${sequence} ${headers[HEADER.write]}`;
}

/** Returns undefined if the snapshot is missing, unfinished, damaged or foreign. Throws EffectFailed. */
export function* readSnapshot(names: Names): Task<Snapshot | undefined> {
  const start = yield* readLast("REGISTRY", names.snapshot("START"));
  if (start === undefined) return undefined;
  const bytes = (yield* readObject("REGISTRY", names.snapshot)) ?? new Uint8Array();
  const content = bytes.subarray(DIGEST_BYTES);
  if (!hash("sha256", content, "buffer").equals(bytes.subarray(0, DIGEST_BYTES))) return undefined;
  const reader = new BinaryReader(content);
  const chunks: Uint8Array[] = [];
  try {
    if (reader.string() !== startId(start)) return undefined;
    while (reader.pos < reader.len) chunks.push(reader.bytes());
  } catch {
    return undefined;
  }
  return { start, chunks };
}
