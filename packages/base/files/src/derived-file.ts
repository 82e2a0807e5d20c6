import { readFile, rm } from "node:fs/promises";
import { AgentError, messageOf } from "@ringwall/basics";
import { replaceFile } from "./durable-file.ts";

/** A file generated from the installed policy for other programs to read. */
export class DerivedFile {
  readonly #path: string;
  #text: string | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Durably replaces the content, unless it is unchanged. Rejects with `store-unwritable`. */
  async write(text: string): Promise<void> {
    if (text === this.#text) return;
    const there = this.#text ?? (await readFile(this.#path, "utf8").catch(() => undefined));
    // Invalidate the cached content first: a failed write may still have replaced the file.
    this.#text = undefined;
    try {
      if (there !== text) await replaceFile(this.#path, Buffer.from(text, "utf8"));
    } catch (thrown) {
      throw this.#unwritable("written", thrown);
    }
    this.#text = text;
  }

  /** Deletes the file if it exists. Rejects with `store-unwritable`. */
  async remove(): Promise<void> {
    this.#text = undefined;
    try {
      await rm(this.#path, { force: true });
    } catch (thrown) {
      throw this.#unwritable("removed", thrown);
    }
  }

  #unwritable(what: string, thrown: unknown): AgentError {
    const why = messageOf(thrown);
    const text = `${this.#path} can't be ${what} (${why}); check free disk space and the agent's write permission`;
    return new AgentError("store-unwritable", text, { cause: thrown });
  }
}
