import { readFile } from "node:fs/promises";
import { unwrap } from "@ringwall/basics";
import { decodeJournal, JournalFile } from "@ringwall/files";
import { type GuestState, NO_GUESTS } from "../guests/guest-record.ts";
import { ChangeReader, ChangeWriter, isStoredAlike } from "./guest-change.ts";
import { applyManifestChange } from "./old-formats/manifest-journal.ts";

/** A journal may grow by this much, or by its initial size if that is more. */
const MAX_GROWTH_BYTES = 1024 * 1024;

/** These two limit the time for a replay, which visits every guest and hashes every changed set. */
const MAX_CHANGES = 500;
const MAX_CHANGED_MEMBERS = 20_000_000;

/** The record that marks the changes before it as installed. */
const INSTALLED = new Uint8Array();

/** The guests that were installed last, and those that were about to be. */
export interface ReplayedGuests {
  readonly saved: GuestState | undefined;
  readonly prepared: GuestState | undefined;
  /** False if a power cut could still undo the last records. */
  readonly isSynced: boolean;
}

/** A file of changes to a host's guests. The first change starts from no guests. */
export class GuestJournal {
  readonly #writer: ChangeWriter;
  readonly #file: JournalFile;
  readonly #maxBytes: number;
  #latest: GuestState;
  #isInstalled: boolean;
  #changes = 0;
  #changedMembers = 0;

  private constructor(
    writer: ChangeWriter,
    file: JournalFile,
    latest: GuestState,
    isInstalled: boolean,
  ) {
    this.#writer = writer;
    this.#file = file;
    this.#maxBytes = file.size + Math.max(file.size, MAX_GROWTH_BYTES);
    this.#latest = latest;
    this.#isInstalled = isInstalled;
  }

  /** Replaces the journal at `path` atomically and durably. */
  static async create(
    host: string,
    path: string,
    saved: GuestState | undefined,
    prepared: GuestState,
  ): Promise<GuestJournal> {
    const writer = new ChangeWriter(host);
    const records = saved ? [writer.encode(NO_GUESTS, saved).bytes, INSTALLED] : [];
    const isInstalled = isStoredAlike(saved, prepared);
    if (!isInstalled) records.push(writer.encode(saved ?? NO_GUESTS, prepared).bytes);
    return new GuestJournal(writer, await JournalFile.create(path, records), prepared, isInstalled);
  }

  /**
   * Appends the change to `state`, if any. If the state is installed, it also records that and syncs.
   * Returns false, and writes nothing, if the journal is full. It must then be replaced, as after a failure.
   */
  async append(state: GuestState, isInstalled: boolean): Promise<boolean> {
    if (!isStoredAlike(this.#latest, state)) {
      if (this.#changes >= MAX_CHANGES || this.#changedMembers >= MAX_CHANGED_MEMBERS) return false;
      const { bytes, members } = this.#writer.encode(this.#latest, state);
      if (this.#file.size + bytes.length > this.#maxBytes) return false;
      await this.#file.append(bytes, { sync: false });
      this.#changes += 1;
      this.#changedMembers += members;
      this.#isInstalled = false;
    }
    this.#latest = state;
    if (isInstalled && !this.#isInstalled) {
      await this.#file.append(INSTALLED, { sync: true });
      this.#isInstalled = true;
    }
    return true;
  }
}

/**
 * Reads a journal. Throws if it is damaged: the records before the damage may allow what a later one
 * has revoked.
 */
export async function replayJournal(host: string, path: string): Promise<ReplayedGuests> {
  const content = unwrap(decodeJournal(await readFile(path)));
  const reader = new ChangeReader(host);
  let saved: GuestState | undefined;
  let prepared: GuestState | undefined;
  for (const record of content.records) {
    if (record.length === INSTALLED.length) saved = prepared;
    else if (ChangeReader.reads(record)) prepared = reader.apply(prepared ?? NO_GUESTS, record);
    else prepared = applyManifestChange(host, prepared ?? NO_GUESTS, record);
  }
  return { saved, prepared, isSynced: content.isSynced };
}
