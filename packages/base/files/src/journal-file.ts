import { type FileHandle, open } from "node:fs/promises";
import { failure, type Result, success } from "@ringwall/basics";
import { release, replaceFile } from "./durable-file.ts";
import { frame, readFrameAt } from "./frame.ts";

const RECORD_MAGIC = "RWRECRD1";

/**
 * Follows the bytes that a sync has made durable. A crash can tear or reorder only what comes after
 * the last seal, so an invalid record before a seal is damage and must not pass for the end.
 */
const SEAL_MAGIC = "RWSYNCD1";
const SEAL = frame(SEAL_MAGIC, new Uint8Array());

/** The complete records of a journal. */
export interface JournalContent {
  readonly records: readonly Uint8Array[];
  /** True if the file ends with records that are known to be durable. */
  readonly isSynced: boolean;
}

/** A file of checksummed records. After a failed append, it must be created again. */
export class JournalFile {
  readonly #path: string;
  #size: number;

  private constructor(path: string, size: number) {
    this.#path = path;
    this.#size = size;
  }

  /** Replaces the file at `path` atomically and durably. */
  static async create(path: string, records: readonly Uint8Array[]): Promise<JournalFile> {
    const bytes = Buffer.concat([...records.map((each) => frame(RECORD_MAGIC, each)), SEAL]);
    await replaceFile(path, bytes);
    return new JournalFile(path, bytes.length);
  }

  /** The size of the file in bytes. */
  get size(): number {
    return this.#size;
  }

  /** Appends a record. Without `sync`, it survives a killed process but not a power cut. */
  async append(record: Uint8Array, { sync }: { readonly sync: boolean }): Promise<void> {
    // Opened each time, because writes to a file that was deleted while it is open would succeed.
    const file = await open(this.#path, "r+");
    try {
      await this.#write(file, frame(RECORD_MAGIC, record));
      if (!sync) return;
      await file.sync();
      await this.#write(file, SEAL);
    } finally {
      release(file);
    }
  }

  async #write(file: FileHandle, bytes: Uint8Array): Promise<void> {
    const { bytesWritten } = await file.write(bytes, 0, bytes.length, this.#size);
    if (bytesWritten < bytes.length) {
      throw new Error(
        `only ${bytesWritten} of ${bytes.length} bytes were written to ${this.#path}`,
      );
    }
    this.#size += bytes.length;
  }
}

/** Returns a journal's records without a torn end, or the reason why the file is damaged. */
export function decodeJournal(bytes: Buffer): Result<JournalContent> {
  const records: Uint8Array[] = [];
  let offset = 0;
  let sealedBytes = 0;
  for (;;) {
    const found = readFrameAt(bytes, offset);
    if (found?.magic === RECORD_MAGIC) records.push(found.payload);
    else if (found?.magic === SEAL_MAGIC) sealedBytes = found.end;
    else break;
    offset = found.end;
  }
  if (sealedBytes === 0 || bytes.indexOf(SEAL, offset) >= 0) {
    return failure(`it has no valid record at byte ${offset}`);
  }
  return success({ records, isSynced: sealedBytes === bytes.length });
}
