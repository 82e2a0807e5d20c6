import { join } from "node:path";
import { type GuestState, NO_GUESTS } from "../guests/guest-record.ts";
import { staleReason } from "../policy-position.ts";
import { GuestDirectory } from "./guest-directory.ts";
import { GuestSnapshot } from "./guest-snapshot.ts";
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
  /** Never a journal: an older agent would ignore it, and trust an outdated snapshot on the disk. */
  readonly #spare: GuestSnapshot | undefined;
  #isSpareUsed = false;

  constructor(workload: string, directory: string, spare?: string) {
    this.#directory = directory;
    this.#disk = new GuestDirectory(workload, join(directory, SUBDIRECTORY));
    this.#spare =
      spare === undefined ? undefined : new GuestSnapshot(workload, join(spare, SUBDIRECTORY));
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
    try {
      await this.#spare?.remove();
      this.#isSpareUsed = false;
    } catch {
      // The next save tries again.
    }
  }

  async close(): Promise<void> {
    // After a failed write, the disk may be behind the spare directory.
    if (this.#isSpareUsed) return;
    await this.#disk.close().catch((thrown: unknown) => {
      throw unwritableError(this.#directory, thrown);
    });
  }

  async #write(write: (directory: GuestDirectory | GuestSnapshot) => Promise<void>): Promise<void> {
    try {
      await write(this.#disk);
    } catch (thrown) {
      this.#isSpareUsed = true;
      throw unwritableError(this.#directory, thrown);
    } finally {
      // Kept current for as long as it exists, because it may be all that the next agent can read.
      if (this.#isSpareUsed && this.#spare) await write(this.#spare).catch(() => undefined);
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
