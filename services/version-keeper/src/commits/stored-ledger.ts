import type { Task } from "@ringwall/actor";
import type { BlobSource } from "@ringwall/config-tree";
import { Content, DeclaredError, type Ledger, readLedger } from "@ringwall/declared/ledger";

/** Returns undefined if the blob is missing or is no ledger. Throws EffectFailed. */
export function* readStoredLedger(blobs: BlobSource, sha256: string): Task<Ledger | undefined> {
  const reading = sha256 === "" ? undefined : yield* blobs.read(sha256);
  try {
    return reading?.ok ? readLedger(new Content(reading.bytes)) : undefined;
  } catch (error) {
    if (error instanceof DeclaredError) return undefined;
    throw error;
  }
}
