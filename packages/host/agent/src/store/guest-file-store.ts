import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { AgentError, messageOf } from "@ringwall/basics";
import { DerivedFile, unwritableError } from "@ringwall/files";
import {
  type GuestRecord,
  type GuestState,
  NO_GUESTS,
  staleGuestReason,
} from "../guests/guest-record.ts";
import { describeLostPolicies } from "../guests/lost-policies.ts";
import { decodeClosings, encodeClosings } from "./closings-file.ts";
import { GuestDirectory } from "./guest-directory.ts";
import type { GuestStore, StoredGuests } from "./guest-store.ts";
import { findLostGuests, GuestWatermark, reaches } from "./guest-watermark.ts";

const SUBDIRECTORY = "guests";
const WATERMARK = "guests.watermark";
const FOREIGN = "guests.foreign";

/**
 * Stores the guests of the host `workload` in the subdirectory `guests` of its state directory,
 * which agents without guests ignore. If the disk fails, they are saved in `spare`, a memory-backed
 * directory, so that the next process does not replace the installed rules with older ones. A guest
 * whose stored policy is below the watermark is restored with a stand-in, which closes it.
 */
export class GuestFileStore implements GuestStore {
  readonly #directory: string;
  readonly #disk: GuestDirectory;
  readonly #watermark: GuestWatermark;
  readonly #spare: GuestDirectory | undefined;
  readonly #foreign: DerivedFile;
  #hasForeign = false;
  #isSpareUsed = false;

  constructor(workload: string, directory: string, spare?: string) {
    this.#directory = directory;
    this.#disk = new GuestDirectory(workload, join(directory, SUBDIRECTORY));
    this.#watermark = new GuestWatermark(workload, join(directory, WATERMARK));
    this.#foreign = new DerivedFile(join(directory, FOREIGN));
    this.#spare =
      spare === undefined ? undefined : new GuestDirectory(workload, join(spare, SUBDIRECTORY));
  }

  async load(): Promise<StoredGuests> {
    const faults: string[] = [];
    // Read first, because a running agent raises it last.
    const watermarkFaults: string[] = [];
    const watermark = await this.#watermark.load(watermarkFaults);
    const disk = await this.#disk.load(faults);
    const spareFaults: string[] = [];
    const spare = await this.#spare?.load(spareFaults);
    // The spare directory has what the disk failed to store, so the disk's policies may be revoked.
    if (spare?.isDamaged) faults.push(...spareFaults);
    const { saved, prepared, wasUsed } = spare?.isDamaged ? spare : disk;
    this.#isSpareUsed = spare?.wasUsed ?? false;
    faults.push(...watermarkFaults);
    const installed = merge(saved, spare?.saved);
    const found = merge(merge(merge(saved, prepared), spare?.saved), spare?.prepared);
    const lost = findLostGuests(watermark, found);
    const isLost = found === undefined && wasUsed && lost.length === 0;
    if (isLost) faults.push("no list of stored guests can be used; waiting for a gateway");
    if (lost.length > 0) {
      const consequence = describeLostPolicies(lost.map(({ workload }) => workload));
      faults.push(
        `${join(this.#directory, SUBDIRECTORY)} is incomplete or outdated: ${consequence}`,
      );
    }
    const latest = withGuests(found ?? NO_GUESTS, lost);
    // A guest returns to its saved policy if the host refuses a later one, so that must not be older.
    const outdated = [...latest.guests.values()].filter(({ workload }) => {
      const floor = watermark.get(workload);
      return floor !== undefined && !reaches(installed?.guests.get(workload), floor);
    });
    const text = await readFile(join(this.#directory, FOREIGN), "utf8").catch(() => "");
    const closings = decodeClosings(text);
    this.#hasForeign = closings.size > 0;
    return {
      saved: withGuests(installed ?? latest, outdated),
      latest: this.#hasForeign ? { ...latest, closings } : latest,
      isLost,
      faults,
    };
  }

  prepare(state: GuestState): Promise<void> {
    return this.#write(
      () => this.#disk.prepare(state),
      (spare) => spare.prepare(state),
    );
  }

  async save(state: GuestState): Promise<void> {
    await this.#write(
      () => this.#saveToDisk(state),
      (spare) => spare.save(state),
    );
    if (!this.#isSpareUsed) return;
    try {
      await this.#spare?.remove();
      this.#isSpareUsed = false;
    } catch {
      // The next save tries again.
    }
  }

  async #saveToDisk(state: GuestState): Promise<void> {
    await this.#watermark.lowerTo(state);
    await this.#disk.save(state);
    await this.#watermark.raiseTo(state);
    const foreign = encodeClosings(state.closings ?? new Map());
    this.#hasForeign ||= foreign !== "";
    if (this.#hasForeign) await this.#foreign.write(foreign);
  }

  async #write(
    toDisk: () => Promise<void>,
    toSpare: (spare: GuestDirectory) => Promise<void>,
  ): Promise<void> {
    const failure = await toDisk().then(
      () => undefined,
      (thrown: unknown) => unwritableError(this.#directory, thrown),
    );
    this.#isSpareUsed ||= failure !== undefined;
    try {
      // Kept current for as long as it exists, because it may be all that the next process can read.
      if (this.#isSpareUsed && this.#spare) await toSpare(this.#spare);
    } catch (thrown) {
      // If the disk has the change, an outdated spare copy is harmless: the newer policy counts.
      if (failure === undefined) return;
      const lost = `the spare directory failed too (${messageOf(thrown)}), so a restart of the agent may bring back older rules`;
      throw new AgentError(failure.code, `${failure.message}; ${lost}`, { cause: failure });
    }
    if (failure !== undefined) throw failure;
  }
}

function withGuests(state: GuestState, records: readonly GuestRecord[]): GuestState {
  if (records.length === 0) return state;
  const guests = new Map(state.guests);
  for (const record of records) guests.set(record.workload, record);
  return { ...state, guests };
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
    if (known === undefined || staleGuestReason(known, guest) === undefined)
      guests.set(workload, guest);
  }
  return { guests, networks: second.networks };
}
