import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@ringwall/files";
import type { FoundTable } from "@ringwall/guest-tables";
import type { LocalGuest } from "../guests/bindings.ts";
import { parseGuestsFile } from "../guests/guests-file.ts";
import { convertOldGuestsFile } from "./old-formats/guests-file.ts";

const FILE = "guests.last-valid";

/** The last valid version of the guests file, in the state directory. */
export class GuestsFileCopy {
  readonly #path: string;
  readonly #found: FoundTable | undefined;

  /** `found` is the table that the kernel had when this process started. */
  constructor(stateDir: string, found?: FoundTable) {
    this.#path = join(stateDir, FILE);
    this.#found = found;
  }

  /**
   * Returns the guests in the copy. Undefined if there is none, or if it would open an address that
   * the kernel filters: a full disk leaves an outdated copy.
   */
  async load(): Promise<readonly LocalGuest[] | undefined> {
    try {
      const guests = this.#parse(await readFile(this.#path));
      const holders = new Map(
        guests.flatMap(({ workload, addresses }) => addresses.map((each) => [each, workload])),
      );
      const filtered = [...(this.#found?.holders ?? [])];
      const isCurrent = filtered.every(([address, holder]) => holders.get(address) === holder);
      return isCurrent ? guests : undefined;
    } catch {
      return undefined;
    }
  }

  /** Replaces the copy durably, unless it is equal. */
  async save(content: Buffer): Promise<void> {
    const stored = await readFile(this.#path).catch(() => undefined);
    if (!stored?.equals(content)) await replaceFile(this.#path, content);
  }

  remove(): Promise<void> {
    return rm(this.#path, { force: true });
  }

  #parse(bytes: Buffer): readonly LocalGuest[] {
    try {
      return parseGuestsFile(this.#path, bytes);
    } catch {
      return parseGuestsFile(this.#path, convertOldGuestsFile(bytes));
    }
  }
}
