import type { Task } from "@ringwall/actor";
import type { BlobReadResult } from "@ringwall/streams";

/** Provides file contents by digest. */
export interface BlobSource {
  /** Reads a whole file by its hex SHA-256. Throws EffectFailed if NATS does not respond. */
  read(sha256: string): Task<BlobReadResult>;
}
