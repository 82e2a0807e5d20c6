import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { readChangeList } from "@ringwall/streams";
import { type ChangeList, type CommitRequest, toHex } from "@ringwall/wire";
import type { BlobSource } from "./blob-source.ts";

/**
 * Returns a request's puts and deletes, whether inline or in a blob. Throws ApiFailure `invalid`.
 */
export function* readRequestedChanges(
  blobs: BlobSource,
  request: CommitRequest,
): Task<Pick<ChangeList, "puts" | "deletes">> {
  if (request.changesBlob.length === 0) return request;
  if (request.puts.length > 0 || request.deletes.length > 0) {
    const message = "the commit has both inline changes and a change list blob; send only one";
    throw new ApiFailure("invalid", message);
  }
  const sha256 = toHex(request.changesBlob);
  const reading = yield* blobs.read(sha256);
  if (!reading.ok) {
    throw new ApiFailure("invalid", `the change list blob ${sha256} ${reading.problem}`);
  }
  try {
    return readChangeList(reading.bytes);
  } catch {
    throw new ApiFailure("invalid", `the change list blob ${sha256} is not a valid ChangeList`);
  }
}
