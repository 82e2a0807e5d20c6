import { parallel, type Task, type Tasks } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { TreeChange } from "@ringwall/streams";
import type { BlobStore } from "./blob-store.ts";
import { fileName } from "./commit-responses.ts";

/** Maximum concurrent blob reads. */
const READ_CONCURRENCY = 32;

/** Checks that every file and the ledger are in BLOBS. Throws ApiFailure `invalid`. */
export function* checkStored(
  tasks: Tasks,
  blobs: BlobStore,
  { puts }: TreeChange,
  ledger: string,
): Task<void> {
  yield* parallel(tasks, puts, READ_CONCURRENCY, function* (file) {
    const reading = yield* blobs.read(file.sha256);
    if (!reading.ok) {
      const message = `blob ${file.sha256} of ${fileName(file)} ${reading.problem}`;
      throw new ApiFailure("invalid", message);
    }
    if (reading.bytes.length !== file.size) {
      const message = `${fileName(file)} is declared as ${file.size} bytes, but its blob has ${reading.bytes.length}`;
      throw new ApiFailure("invalid", message);
    }
  });
  const reading = ledger === "" ? undefined : yield* blobs.read(ledger);
  if (reading?.ok === false) {
    throw new ApiFailure("invalid", `the ledger's blob ${ledger} ${reading.problem}`);
  }
}
