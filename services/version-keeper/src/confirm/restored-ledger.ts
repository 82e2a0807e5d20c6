import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { sortBytes } from "@ringwall/byte-order";
import {
  Content,
  DeclaredError,
  type Ledger,
  readLedger,
  writeLedger,
} from "@ringwall/declared/ledger";
import { layerName, type RevertPlan } from "@ringwall/streams";
import type { BlobStore } from "../config/blob-store.ts";

/**
 * Returns the digest of the ledger to use after a rollback. This is the ledger from before the
 * commit, unless a later apply wrote one. In that case the restored files that the earlier ledger
 * declared are added to the later one, or no future apply would delete them.
 */
export function* restoredLedger(blobs: BlobStore, restored: RevertPlan): Task<string> {
  const merged = yield* mergedLedger(blobs, restored);
  if (merged === undefined) return restored.laterLedgerSha256 || restored.formerLedgerSha256;
  return yield* blobs.write(new Uint8Array(merged.bytes));
}

/**
 * Returns the ledger that a rollback has to store, or undefined if an existing one will do. A commit
 * can name any blob as its ledger, so an invalid one is left as it is and never blocks a rollback.
 * Throws ApiFailure if a ledger is missing.
 */
export function* mergedLedger(blobs: BlobStore, restored: RevertPlan): Task<Content | undefined> {
  try {
    return yield* mergeLedgers(blobs, restored);
  } catch (error) {
    if (error instanceof DeclaredError) return undefined;
    throw error;
  }
}

function* mergeLedgers(
  blobs: BlobStore,
  { change, formerLedgerSha256: former, laterLedgerSha256: later }: RevertPlan,
): Task<Content | undefined> {
  if (former === "" || later === "") return undefined;
  const [then, now] = [yield* read(blobs, former), yield* read(blobs, later)];
  const [declared, known] = [new Set(then.files), new Set(now.files)];
  const again = change.puts
    .map((file) => `${layerName(file)}/${file.path}`)
    .filter((name) => declared.has(name) && !known.has(name));
  if (again.length === 0) return undefined;
  const files = sortBytes([...now.files, ...again]);
  return writeLedger({ ...now, files });
}

function* read(blobs: BlobStore, sha256: string): Task<Ledger> {
  const reading = yield* blobs.read(sha256);
  if (!reading.ok) throw new ApiFailure("unavailable", `the ledger ${sha256} ${reading.problem}`);
  return readLedger(new Content(reading.bytes));
}
