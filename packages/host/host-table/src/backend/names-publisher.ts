import { utimes } from "node:fs/promises";
import { join } from "node:path";
import { DerivedFile } from "@ringwall/files";
import type { OutboundRoute } from "@ringwall/wire";
import { namesFile } from "../table/names-file.ts";
import { updateHostsFile } from "./hosts-block.ts";

/** File with the names of outbound services in the backend's directory. */
export const NAMES_FILE = "names.hosts";

export interface NamesPublisherOptions {
  readonly directory: string;
  /** A hosts file in which the agent itself keeps the names. Default: none. */
  readonly hostsFile?: string | undefined;
  readonly warn?: ((message: string) => void) | undefined;
}

/** Writes the names of outbound services where the unit `ringwall-hosts` or a resolver finds them. */
export class NamesPublisher {
  readonly #options: NamesPublisherOptions;
  readonly #path: string;
  readonly #file: DerivedFile;
  #text: string | undefined;
  #hasChanged = false;
  #lastError = "";

  constructor(options: NamesPublisherOptions) {
    this.#options = options;
    this.#path = join(options.directory, NAMES_FILE);
    this.#file = new DerivedFile(this.#path);
  }

  /** Rejects with `store-unwritable` if the names file cannot be written. */
  async publish(routes: readonly OutboundRoute[]): Promise<void> {
    const text = namesFile(routes);
    await this.#file.write(text);
    if (text === this.#text) return;
    this.#text = text;
    this.#hasChanged = true;
    await this.#updateHostsFile();
  }

  /** Call periodically. Makes up for a missed change, and for another program's edit of the hosts file. */
  async repeat(): Promise<void> {
    // A path unit misses a change that comes while its service runs.
    if (this.#hasChanged) await utimes(this.#path, new Date(), new Date()).catch(() => undefined);
    this.#hasChanged = false;
    await this.#updateHostsFile();
  }

  async remove(): Promise<void> {
    this.#text = undefined;
    await this.#file.remove();
  }

  async #updateHostsFile(): Promise<void> {
    const { hostsFile, warn } = this.#options;
    if (!hostsFile || this.#text === undefined) return;
    const error = await updateHostsFile(hostsFile, this.#text).then(() => "", String);
    if (error !== "" && error !== this.#lastError)
      warn?.(`the names of routes can't be written to ${hostsFile}: ${error}`);
    this.#lastError = error;
  }
}
