import { join } from "node:path";
import { type GuestState, NO_GUESTS } from "../guests/guest-record.ts";
import { staleReason } from "../policy-position.ts";
import { GuestDirectory } from "./guest-directory.ts";
import type { GuestStore, StoredGuests } from "./guest-store.ts";
import { unwritableError } from "./unwritable.ts";

const SUBDIRECTORY = "guests";

/**
 * Stores the guests of the host `workload` in the subdirectory `guests` of its state directory,
 * which agents without guests ignore. If the disk fails, they are saved in `spare`, a memory-backed
 * directory, so that the next process does not replace the installed rules with older ones.
 */
export class GuestFileStore implements GuestStore {
  readonly #directory: string;
  readonly #disk: GuestDirectory;
  readonly #spare: GuestDirectory | undefined;
  #isSpareUsed = false;

  constructor(workload: string, directory: string, spare?: string) {
    this.#directory = directory;
    this.#disk = new GuestDirectory(workload, join(directory, SUBDIRECTORY));
    this.#spare =
      spare === undefined ? undefined : new GuestDirectory(workload, join(spare, SUBDIRECTORY));
  }

  async load(): Promise<StoredGuests> {
    const faults: string[] = [];
    const { saved, prepared, wasUsed } = await this.#disk.load(faults);
    const spare = await this.#spare?.load([]);
    this.#isSpareUsed = spare?.wasUsed ?? false;
    const latest = merge(merge(merge(saved, prepared), spare?.saved), spare?.prepared);
    const isLost = latest === undefined && wasUsed;
    if (isLost) faults.push("no list of stored guests can be used; waiting for a gateway");
    return {
      saved: merge(saved, spare?.saved) ?? latest ?? NO_GUESTS,
      latest: latest ?? NO_GUESTS,
      isLost,
      faults,
    };
  }

  prepare(state: GuestState): Promise<void> {
    return this.#write((directory) => directory.prepare(state));
  }

  async save(state: GuestState): Promise<void> {
    await this.#write((directory) => directory.save(state));
    if (!this.#isSpareUsed) return;
    this.#isSpareUsed = false;
    await this.#spare?.remove().catch(() => undefined);
  }

  async #write(write: (directory: GuestDirectory) => Promise<void>): Promise<void> {
    try {
      await write(this.#disk);
    } catch (thrown) {
      this.#isSpareUsed = true;
      if (this.#spare !== undefined) await write(this.#spare).catch(() => undefined);
      throw unwritableError(this.#directory, thrown);
    }
  }
}

/**
 * Combines two lists, taking the newer policy of each guest. A guest that only the first has is
 * kept, because it is not known whether it has stopped.
 */
function merge(first: GuestState | undefined, second: GuestState | undefined) {
  if (first === undefined || second === undefined) return first ?? second;
  const guests = new Map(first.guests);
  for (const [workload, guest] of second.guests) {
    const known = guests.get(workload);
    if (known === undefined || staleReason(known, guest) === undefined) guests.set(workload, guest);
  }
  return { guests, networks: second.networks };
}
