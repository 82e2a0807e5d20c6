import { randomBytes } from "node:crypto";
import { type FileHandle, open, realpath, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { constants, deflateRaw } from "node:zlib";
import { syncDirectory } from "@ringwall/files";
import { fileError } from "./file-error.ts";
import {
  type ArchivedRecord,
  type ArchiveSummary,
  BLOCK_HEADER_BYTES,
  chainChecksum,
  encodeRecord,
  FORMAT,
  MAGIC,
  MANIFEST,
  type Manifest,
  NAME_BYTES,
} from "./format.ts";

/** A stream's records are written once they have reached this size. */
const BLOCK_BYTES = 1024 * 1024;

const compress = promisify(deflateRaw);

/** Writes an archive to a temporary file, which replaces the target only in `finish`. */
export class ArchiveWriter implements AsyncDisposable {
  readonly #path: string;
  readonly #temporary: string;
  readonly #file: FileHandle;
  readonly #pending = new Map<string, { readonly records: Buffer[]; bytes: number }>();
  #checksum: Buffer = Buffer.from(`${MAGIC} ${FORMAT}\n`);
  #bytes = 0;
  #queue: Promise<void> = Promise.resolve();
  #failure: Error | undefined;

  private constructor(path: string, temporary: string, file: FileHandle) {
    this.#path = path;
    this.#temporary = temporary;
    this.#file = file;
    this.#enqueue(() => this.#write(this.#checksum));
  }

  /** Throws OperatorError `usage` if the file cannot be written. */
  static async create(path: string): Promise<ArchiveWriter> {
    try {
      const existing = await stat(path).catch(() => undefined);
      if (existing?.isFile() === false) throw new Error("it is not a regular file");
      const target = existing === undefined ? path : await realpath(path);
      const temporary = `${target}.${randomBytes(4).toString("hex")}.partial`;
      return new ArchiveWriter(target, temporary, await open(temporary, "wx", 0o600));
    } catch (error) {
      throw fileError("write", path, error);
    }
  }

  /** Queues a record. Use `drained` for backpressure. */
  add(stream: string, record: ArchivedRecord): void {
    const block = this.#pending.get(stream) ?? { records: [], bytes: 0 };
    const encoded = encodeRecord(record);
    block.records.push(encoded);
    block.bytes += encoded.length;
    this.#pending.set(stream, block);
    if (block.bytes < BLOCK_BYTES) return;
    this.#pending.delete(stream);
    this.#addBlock(stream, Buffer.concat(block.records));
  }

  /** Resolves once the blocks queued so far are written, or a write has failed. */
  drained(): Promise<void> {
    return this.#queue;
  }

  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /**
   * Completes the archive, and durably moves it into place. `check` is given the complete temporary
   * file first, and can throw to leave the target as it is.
   */
  async finish(
    manifest: Manifest,
    check?: (draft: string) => Promise<void>,
  ): Promise<ArchiveSummary> {
    for (const [stream, { records }] of this.#pending)
      this.#addBlock(stream, Buffer.concat(records));
    this.#addBlock(MANIFEST, Buffer.from(JSON.stringify(manifest)));
    this.#enqueue(() => this.#file.sync());
    await this.#queue;
    this.throwIfFailed();
    await check?.(this.#temporary);
    this.#enqueue(async () => {
      await rename(this.#temporary, this.#path);
      await syncDirectory(dirname(this.#path));
    });
    await this.#queue;
    this.throwIfFailed();
    return { manifest, bytes: this.#bytes, checksum: this.#checksum.toString("hex") };
  }

  /** Closes the file, and removes it if it is unfinished. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#queue;
    await this.#file.close().finally(() => rm(this.#temporary, { force: true }));
  }

  #addBlock(name: string, content: Buffer): void {
    this.#enqueue(async () => {
      const body = await compress(content, {
        level: constants.Z_BEST_SPEED,
        chunkSize: BLOCK_BYTES,
      });
      const header = Buffer.alloc(BLOCK_HEADER_BYTES, " ");
      header.write(name);
      header.writeUInt32BE(body.length, NAME_BYTES);
      const block = Buffer.concat([header, body]);
      this.#checksum = chainChecksum(this.#checksum, block);
      await this.#write(block);
      await this.#write(this.#checksum);
    });
  }

  async #write(bytes: Buffer): Promise<void> {
    await this.#file.writeFile(bytes);
    this.#bytes += bytes.length;
  }

  #enqueue(work: () => Promise<void>): void {
    this.#queue = this.#queue
      .then(() => (this.#failure === undefined ? work() : undefined))
      .catch((error: unknown) => {
        this.#failure = fileError("write", this.#path, error);
      });
  }
}
