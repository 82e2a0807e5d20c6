/** The stored form of the fleet's history. See ADR 63. */
import { Buffer } from "node:buffer";
import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import { type HistoryChange, HistoryChunkSchema } from "@ringwall/wire";
import type { Write } from "../append.ts";
import { HEADER } from "../headers.ts";
import type { Names } from "../names.ts";

const BASE = "base";
const CHANGES = "changes";

/** What a chunk's subject and headers say. */
export interface ChunkHead {
  /** Chunks are numbered without holes. */
  readonly number: number;
  /** True if the chunk's changes start from an empty fleet, so that no earlier chunk is needed. */
  readonly isBase: boolean;
  /** The period that the chunk covers, in Unix milliseconds. It excludes `untilMs`, and can be empty. */
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A new value of a key, or its removal. */
export type FleetChange = Pick<HistoryChange, "unixMs" | "key" | "value">;

/** Encodes a change, so that a chunk is the concatenation of its changes. */
export function encodeFleetChange({ unixMs, key, value }: FleetChange): Uint8Array {
  const changes = [{ unixMs, key, ...(value && { value }) }];
  return toBinary(HistoryChunkSchema, create(HistoryChunkSchema, { changes }));
}

/** Returns the record for a chunk with these results of `encodeFleetChange`. */
export function chunkWrite(names: Names, head: ChunkHead, changes: readonly Uint8Array[]): Write {
  return {
    stream: "HISTORY",
    subject: names.historyChunk(head.number),
    payload: zstdCompressSync(Buffer.concat(changes)),
    headers: {
      [HEADER.type]: head.isBase ? BASE : CHANGES,
      [HEADER.from]: String(head.fromMs),
      [HEADER.until]: String(head.untilMs),
    },
  };
}

/** Returns undefined if this build cannot read the record's subject or headers. */
export function readChunkHead({ subject, headers }: StoredRecord): ChunkHead | undefined {
  const number = Number(subject.slice(subject.lastIndexOf(".") + 1));
  const [fromMs, untilMs] = [Number(headers[HEADER.from]), Number(headers[HEADER.until])];
  const type = headers[HEADER.type];
  const isValid = [number, fromMs, untilMs].every(Number.isSafeInteger);
  if (!isValid || (type !== BASE && type !== CHANGES)) return undefined;
  return { number, isBase: type === BASE, fromMs, untilMs };
}

/** Returns a chunk's changes, or undefined if it is damaged. */
export function readFleetChanges({ payload }: StoredRecord): readonly FleetChange[] | undefined {
  try {
    return fromBinary(HistoryChunkSchema, zstdDecompressSync(payload)).changes;
  } catch {
    return undefined;
  }
}
