import { join } from "node:path";
import { frame, replaceFile } from "@ringwall/files";
import { parsePrefixes } from "@ringwall/nftables";
import { readJournalFile } from "./journal/journal-file.ts";

const MAGIC = "RWFNETS1";

/**
 * The public prefixes in which workloads live, as the control plane last sent them. They are kept on
 * disk, so that a restarted agent does not take workloads for the internet until it has a session.
 */
export class FleetNetworkFile {
  readonly #path: string;
  #cidrs: readonly string[];
  /** The content of the file. */
  #saved: string;

  private constructor(path: string, cidrs: readonly string[]) {
    this.#path = path;
    this.#cidrs = cidrs;
    this.#saved = cidrs.join();
  }

  /** Loads the prefixes from a state directory. An unusable file counts as empty, and is replaced later. */
  static async load(directory: string): Promise<FleetNetworkFile> {
    const path = join(directory, "flow-networks");
    const { value = [] } = await readJournalFile(path, MAGIC, (payload) =>
      parsePrefixes(new TextDecoder().decode(payload)),
    );
    return new FleetNetworkFile(path, value);
  }

  get cidrs(): readonly string[] {
    return this.#cidrs;
  }

  /** Returns true if the prefixes have changed. Throws AgentError, and keeps the old ones, if one is invalid. */
  replace(cidrs: readonly string[]): boolean {
    const before = this.#cidrs;
    this.#cidrs = parsePrefixes(cidrs.join());
    return this.#cidrs.join() !== before.join();
  }

  /** Rejects with the file system's error. Calls must not overlap. */
  async saveIfChanged(): Promise<void> {
    const text = this.#cidrs.join();
    if (text === this.#saved) return;
    await replaceFile(this.#path, frame(MAGIC, new TextEncoder().encode(text)));
    this.#saved = text;
  }
}
