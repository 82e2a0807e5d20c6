import { createHash } from "node:crypto";
import { OperatorError } from "@ringwall/basics";
import { toHex } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";
import { concatBytes } from "../text/bytes.ts";

/** Maximum size in bytes of the blob chunk in one message. */
export const BLOB_PART_BYTES = 512 * 1024;
const PARALLEL_CALLS = 16;
const PARTS_LIMIT = 64;

/** SHA-256 of bytes. */
export function sha256(bytes: Uint8Array): Uint8Array {
  return createHash("sha256").update(bytes).digest();
}

/** Runs `work` over items, at most 16 at a time; results keep the items' order. */
export async function mapParallel<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  let next = 0;
  const lane = async () => {
    for (let index = next++; index < items.length; index = next++) {
      const item = items[index];
      if (item !== undefined) results[index] = await work(item);
    }
  };
  await Promise.all(Array.from({ length: Math.min(PARALLEL_CALLS, items.length) }, lane));
  return results;
}

/** Uploads a file's contents in chunks. Must precede the commit that references the file. */
export async function putBlob(operator: Operator, bytes: Uint8Array): Promise<void> {
  const digest = sha256(bytes);
  const count = Math.max(1, Math.ceil(bytes.length / BLOB_PART_BYTES));
  for (let index = 0; index < count; index += 1) {
    const data = bytes.subarray(index * BLOB_PART_BYTES, (index + 1) * BLOB_PART_BYTES);
    const answer = await operator.call("config.blob", {
      sha256: digest,
      index,
      count,
      data,
    });
    unwrapResponse("config.blob", answer);
  }
}

/**
 * Uploads again any of these files that the blob store has lost, and returns how many. The control
 * plane is held while its tree references missing blobs.
 */
export async function restoreLostBlobs(
  operator: Operator,
  files: readonly Uint8Array[],
): Promise<number> {
  const lost = await mapParallel(files, async (bytes) => {
    if (await isStored(operator, sha256(bytes))) return 0;
    await putBlob(operator, bytes);
    return 1;
  });
  return lost.reduce((sum: number, each) => sum + each, 0);
}

function getPart(operator: Operator, digest: Uint8Array, index: number) {
  const request = { sha256: digest, index };
  return operator.call("config.get-blob", request);
}

async function isStored(operator: Operator, digest: Uint8Array): Promise<boolean> {
  let count = 1;
  for (let index = 0; index < count; index += 1) {
    const answer = await getPart(operator, digest, index);
    if (answer.error?.code === "not_found") return false;
    unwrapResponse("config.get-blob", answer);
    count = Math.min(answer.count, PARTS_LIMIT);
  }
  return true;
}

/** Downloads a file's contents and verifies them against the SHA-256 digest. */
export async function getBlob(operator: Operator, digest: Uint8Array): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let count = 1;
  for (let index = 0; index < count; index += 1) {
    const answer = await getPart(operator, digest, index);
    unwrapResponse("config.get-blob", answer);
    count = Math.min(answer.count, PARTS_LIMIT);
    parts.push(answer.data);
  }
  const bytes = concatBytes(parts);
  if (toHex(sha256(bytes)) !== toHex(digest)) {
    throw new OperatorError(
      "transport",
      `file ${toHex(digest)} does not match its SHA-256 digest`,
      { hint: "the stream BLOBS is damaged: restore it" },
    );
  }
  return bytes;
}
