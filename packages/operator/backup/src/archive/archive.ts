import { type FileHandle, open, stat } from "node:fs/promises";
import { inflateRawSync } from "node:zlib";
import { messageOf, OperatorError } from "@ringwall/basics";
import { type Job, jobFailure } from "../job.ts";
import { fileError } from "./file-error.ts";
import {
  type ArchivedRecord,
  type ArchiveSummary,
  BLOCK_HEADER_BYTES,
  CHECKSUM_BYTES,
  chainChecksum,
  decodeManifest,
  decodeRecords,
  FORMAT,
  MAGIC,
  MANIFEST,
  MAX_BLOCK_BYTES,
  NAME_BYTES,
  type StreamCut,
} from "./format.ts";

interface Source {
  readonly path: string;
  readonly file: FileHandle;
  readonly size: number;
}

/** The position of a block, with the checksum that precedes it and its own. */
interface Block {
  readonly name: string;
  readonly start: number;
  readonly length: number;
  readonly previous: Buffer;
  readonly checksum: Buffer;
}

/** An open archive that has been verified from its first byte to its last. */
export class Archive implements AsyncDisposable {
  readonly summary: ArchiveSummary;
  readonly #source: Source;
  readonly #blocks: readonly Block[];

  private constructor(source: Source, blocks: readonly Block[], summary: ArchiveSummary) {
    this.#source = source;
    this.#blocks = blocks;
    this.summary = summary;
  }

  /** Throws OperatorError: `usage` if the file is unreadable, `invalid` if it is damaged or too new. */
  static async open(path: string, job: Job): Promise<Archive> {
    const source = await openSource(path);
    try {
      const { blocks, summary } = await verify(source, job);
      return new Archive(source, blocks, summary);
    } catch (error) {
      await source.file.close();
      const failure = error instanceof OperatorError ? error : damaged(source, messageOf(error));
      throw jobFailure(job, failure, "nothing was changed");
    }
  }

  /** Yields the records within a cut, in order. Checks each block again, in case the file has changed. */
  async *records(
    cut: StreamCut,
    progress?: (fraction: number) => void,
  ): AsyncGenerator<ArchivedRecord> {
    const blocks = this.#blocks.filter(({ name }) => name === cut.name);
    for (const [index, block] of blocks.entries()) {
      progress?.(index / blocks.length);
      for (const record of decodeRecords(await readContent(this.#source, block))) {
        if (record.sequence > cut.lastSequence) return;
        if (record.sequence >= (cut.firstSequences[record.subject] ?? 0)) yield record;
      }
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#source.file.close();
  }
}

async function openSource(path: string): Promise<Source> {
  try {
    const stats = await stat(path);
    if (!stats.isFile()) throw new Error("it is not a regular file");
    return { path, file: await open(path), size: stats.size };
  } catch (error) {
    throw fileError("read", path, error);
  }
}

async function verify(
  source: Source,
  job: Job,
): Promise<{ blocks: Block[]; summary: ArchiveSummary }> {
  const blocks: Block[] = [];
  const lastSequences = new Map<string, number>();
  let previous = await readFirstLine(source);
  for (let start = previous.length; ;) {
    job.signal.throwIfAborted();
    job.progress("verifying the archive", start / source.size);
    const header = await read(source, start, BLOCK_HEADER_BYTES);
    const name = header.toString("latin1", 0, NAME_BYTES).trimEnd();
    const length = BLOCK_HEADER_BYTES + header.readUInt32BE(NAME_BYTES);
    if (length > MAX_BLOCK_BYTES) throw damaged(source, `the block at byte ${start} is too long`);
    const checksum = await read(source, start + length, CHECKSUM_BYTES);
    const block = { name, start, length, previous, checksum };
    const content = await readContent(source, block);
    start += length + CHECKSUM_BYTES;
    if (name === MANIFEST) {
      if (start < source.size) throw damaged(source, "it has data after its end");
      const manifest = decodeManifest(content);
      return { blocks, summary: { manifest, bytes: start, checksum: checksum.toString("hex") } };
    }
    for (const { sequence } of decodeRecords(content)) {
      if (sequence <= (lastSequences.get(name) ?? 0))
        throw damaged(source, `${name} is out of order`);
      lastSequences.set(name, sequence);
    }
    blocks.push(block);
    previous = checksum;
  }
}

async function readFirstLine(source: Source): Promise<Buffer> {
  const start = await read(source, 0, Math.min(source.size, 2 * MAGIC.length));
  const [line, format] = new RegExp(`^${MAGIC} ([1-9]\\d*)\n`).exec(start.toString("latin1")) ?? [];
  if (line === undefined)
    throw new OperatorError("invalid", `${source.path} is not a Ringwall archive`);
  if (Number(format) > FORMAT) {
    throw new OperatorError(
      "invalid",
      `${source.path} has format ${format}; this release reads up to ${FORMAT}`,
      {
        hint: "restore it with the release that wrote it, or a newer one",
      },
    );
  }
  return Buffer.from(line);
}

async function readContent(source: Source, block: Block): Promise<Buffer> {
  const bytes = await read(source, block.start, block.length);
  if (!chainChecksum(block.previous, bytes).equals(block.checksum)) {
    throw damaged(source, `the block at byte ${block.start} fails its checksum`);
  }
  return inflateRawSync(bytes.subarray(BLOCK_HEADER_BYTES), { maxOutputLength: MAX_BLOCK_BYTES });
}

async function read(source: Source, start: number, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  for (let done = 0; done < length;) {
    const { bytesRead } = await source.file
      .read(bytes, done, length - done, start + done)
      .catch((error: unknown) => {
        throw fileError("read", source.path, error);
      });
    if (bytesRead === 0) throw damaged(source, "it is cut short");
    done += bytesRead;
  }
  return bytes;
}

function damaged({ path }: Source, reason: string): OperatorError {
  return new OperatorError("invalid", `${path} is damaged: ${reason}`);
}
