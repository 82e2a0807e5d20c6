/** `-` as the name of an archive. It passes through a private file, because it is verified as a whole. */
import { createWriteStream } from "node:fs";
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { messageOf, OperatorError } from "@ringwall/basics";
import { interruptedError } from "../../connection/interruption.ts";

export class PipedArchive implements AsyncDisposable {
  readonly path: string;
  readonly #folder: string;

  private constructor(folder: string) {
    this.#folder = folder;
    this.path = join(folder, "archive");
  }

  /** Throws OperatorError `usage` if `stream` is a terminal. */
  static async create(stream: { readonly isTTY?: boolean }): Promise<PipedArchive> {
    if (stream.isTTY) {
      throw new OperatorError("usage", "an archive is binary, so - cannot be a terminal", {
        hint: "use a pipe, or name a file",
      });
    }
    return new PipedArchive(await mkdtemp(join(tmpdir(), "ringwall-archive-")));
  }

  readStandardInput(signal: AbortSignal): Promise<void> {
    return explainFailure(
      "read",
      signal,
      pipeline(process.stdin, createWriteStream(this.path), { signal }),
    );
  }

  async writeStandardOutput(signal: AbortSignal): Promise<void> {
    const file = await open(this.path);
    // An error on stdout ends the process at once, so the file must be gone by then.
    await this[Symbol.asyncDispose]();
    const copy = pipeline(file.createReadStream(), process.stdout, { signal, end: false });
    return explainFailure("written", signal, copy);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return rm(this.#folder, { recursive: true, force: true });
  }
}

function explainFailure(verb: string, signal: AbortSignal, copy: Promise<void>): Promise<void> {
  return copy.catch((error: unknown) => {
    if (signal.aborted) throw interruptedError();
    throw new OperatorError("usage", `the archive cannot be ${verb}: ${messageOf(error)}`);
  });
}
