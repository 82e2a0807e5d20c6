import { hash } from "node:crypto";
import { EffectFailed, readLast, type Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import {
  type Configuration,
  hasQuarantineLabels,
  LIMITS,
  pathOf,
  quarantineKeyOfPath,
  readDocument,
} from "@ringwall/policy";
import { type Names, PART_BYTES, partCount } from "@ringwall/streams";
import {
  type CallResponseInit,
  type GetBlobRequest,
  type PutBlobRequest,
  toHex,
} from "@ringwall/wire";
import type { BlobStore } from "./blob-store.ts";

const MAX_PARTS = LIMITS.treeFileBytes / PART_BYTES;

/**
 * Handles `config.blob`: stores one part of a file. The digest of a multi-part file is verified at
 * commit time. `head` is given if the sender may quarantine.
 */
export function* putBlob(
  blobs: BlobStore,
  request: PutBlobRequest,
  head?: Configuration,
): Task<object> {
  const { index, count, data } = request;
  const sha256 = digestText(request.sha256);
  if (data.length > PART_BYTES) {
    const message = `a part has ${data.length} bytes, the limit is ${PART_BYTES}; split it`;
    throw new ApiFailure("too_large", message);
  }
  if (count < 1 || index >= count) {
    throw new ApiFailure("invalid", `part ${index} is out of range for ${count} parts`);
  }
  if (count > MAX_PARTS) {
    const message = `the file has ${count} parts, the limit is ${MAX_PARTS} (16 MiB)`;
    throw new ApiFailure("too_large", message);
  }
  if (count === 1) {
    const actual = hash("sha256", data);
    if (actual !== sha256) {
      throw new ApiFailure("invalid", `the bytes have SHA-256 ${actual}, expected ${sha256}`);
    }
  }
  try {
    yield* blobs.writePart(sha256, index, count, data);
  } catch (error) {
    const isFull = error instanceof EffectFailed && error.code === "full";
    if (!isFull || count > 1 || head === undefined || !isQuarantineFile(data, head)) throw error;
    yield* blobs.writePart(sha256, index, count, data, true);
  }
  return {};
}

/** True for a file of a quarantine or its release. Clients do not say what an upload is for. */
function isQuarantineFile(bytes: Uint8Array, { inventory }: Configuration): boolean {
  const { document } = readDocument(new TextDecoder().decode(bytes), "");
  if (document?.kind !== "Inventory") {
    return document !== undefined && quarantineKeyOfPath(pathOf(document)) !== undefined;
  }
  const replaced = inventory.filter(({ name }) => name === document.spec.name);
  return [document.spec, ...replaced].some(hasQuarantineLabels);
}

/** Handles `config.get-blob`: returns one stored part of a file. */
export function* getBlob(
  names: Names,
  request: GetBlobRequest,
): Task<CallResponseInit<"config.get-blob">> {
  const sha256 = digestText(request.sha256);
  const record = yield* readLast("BLOBS", names.blob(sha256, request.index));
  if (record === undefined) {
    throw new ApiFailure("not_found", `part ${request.index} of blob ${sha256} is not stored`);
  }
  return { count: partCount(record), data: record.payload };
}

function digestText(digest: Uint8Array): string {
  if (digest.length !== 32) {
    throw new ApiFailure("invalid", `the digest has ${digest.length} bytes, SHA-256 has 32`);
  }
  return toHex(digest);
}
