import { readFile, rm } from "node:fs/promises";
import { AgentError } from "../errors.ts";
import { replaceFile } from "../store/durable-file.ts";

/** A file that follows from the policy in force, for readers that are not the agent. */
export class DerivedFile {
  readonly #path: string;
  #text: string | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Makes this its content, durably; one that has it is not written. Rejects with `store-unwritable`. */
  async write(text: string): Promise<void> {
    if (text === this.#text) return;
    const there = this.#text ?? (await readFile(this.#path, "utf8").catch(() => undefined));
    // A write that fails may have replaced it all the same.
    this.#text = undefined;
    try {
      if (there !== text) await replaceFile(this.#path, Buffer.from(text, "utf8"));
    } catch (thrown) {
      throw this.#unwritable("written", thrown);
    }
    this.#text = text;
  }

  /** Takes it away, also where there is none. Rejects with `store-unwritable`. */
  async remove(): Promise<void> {
    this.#text = undefined;
    try {
      await rm(this.#path, { force: true });
    } catch (thrown) {
      throw this.#unwritable("removed", thrown);
    }
  }

  #unwritable(what: string, thrown: unknown): AgentError {
    const why = thrown instanceof Error ? thrown.message : String(thrown);
    const text = `${this.#path} can't be ${what} (${why}); give the agent room and leave to write there`;
    return new AgentError("store-unwritable", text, { cause: thrown });
  }
}
