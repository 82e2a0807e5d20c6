import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { messageOf, systemCode } from "@ringwall/basics";
import { syncDirectory } from "@ringwall/files";
import { type GuestState, hasStandIn } from "../guests/guest-record.ts";
import { isStoredAlike } from "./guest-change.ts";
import { describeLostBody } from "./guest-heads-file.ts";
import { GuestJournal, type ReplayedGuests, replayJournal } from "./guest-journal.ts";
import { deleteSnapshot, readSnapshot } from "./old-formats/guest-snapshot.ts";

/** The usable content of a directory. */
export interface DirectoryContent extends ReplayedGuests {
  /** True if the directory has files, or can't be listed. */
  readonly wasUsed: boolean;
  /** True if it has a list of guests that can't be used. */
  readonly isDamaged: boolean;
}

type Files =
  /** The files hold the saved guests and nothing newer. They stay as they are until a change. */
  | { readonly kind: "settled"; isDirectorySynced: boolean }
  | { readonly kind: "appending"; readonly journal: GuestJournal }
  /** The files may be missing, torn or not durable, so the next write starts a new journal. */
  | { readonly kind: "unsettled" };

const JOURNAL = "journal";

const NOTHING: ReplayedGuests = { saved: undefined, prepared: undefined, isSynced: false };

/**
 * A host's guests in a directory, as a journal. Files of an old format stay until the first change, so
 * that a start needs no free space.
 *
 * The guests count as lost if the journal is damaged, because the records before the damage may
 * allow what a later one revoked.
 */
export class GuestDirectory {
  readonly #host: string;
  readonly #path: string;
  #files: Files = { kind: "unsettled" };
  #saved: GuestState | undefined;

  constructor(host: string, path: string) {
    this.#host = host;
    this.#path = path;
  }

  /** Reads the directory and changes nothing in it. Damage is added to `faults`. */
  async load(faults: string[]): Promise<DirectoryContent> {
    const found = await readDirectory(this.#host, this.#path, faults);
    this.#saved = found.saved;
    this.#files =
      found.isSynced && this.#isSaved(found.prepared) && faults.length === 0
        ? { kind: "settled", isDirectorySynced: false }
        : { kind: "unsettled" };
    return found;
  }

  /**
   * Records guests that are about to be installed. That is enough for a killed process. A power cut
   * may undo it until `save`, but also clears the kernel's rules.
   */
  prepare(state: GuestState): Promise<void> {
    return this.#write(state, false);
  }

  /** Records the installed guests durably. */
  save(state: GuestState): Promise<void> {
    return this.#write(state, true);
  }

  /** Deletes the directory. The next write starts from no guests. */
  async remove(): Promise<void> {
    this.#files = { kind: "unsettled" };
    this.#saved = undefined;
    await deleteSnapshot(this.#path);
    await rm(this.#path, { recursive: true, force: true });
  }

  #isSaved(state: GuestState | undefined): boolean {
    return state !== undefined && isStoredAlike(this.#saved, state);
  }

  async #write(state: GuestState, isInstalled: boolean): Promise<void> {
    const isWritten = await this.#update(state, isInstalled).catch(() => false);
    if (isInstalled) this.#saved = state;
    if (isWritten) return;
    this.#files = { kind: "unsettled" };
    const path = join(this.#path, JOURNAL);
    const journal = await GuestJournal.create(this.#host, path, this.#saved, state);
    await deleteSnapshot(this.#path);
    this.#files = { kind: "appending", journal };
  }

  /** Brings the existing files to `state`. Returns false if that takes a new journal. */
  async #update(state: GuestState, isInstalled: boolean): Promise<boolean> {
    const files = this.#files;
    if (files.kind === "appending") return files.journal.append(state, isInstalled);
    if (files.kind === "unsettled" || !this.#isSaved(state)) return false;
    // The previous process may have been killed after a rename.
    if (!files.isDirectorySynced) await syncDirectory(this.#path);
    files.isDirectorySynced = true;
    return true;
  }
}

async function readDirectory(
  host: string,
  path: string,
  faults: string[],
): Promise<DirectoryContent> {
  let names: string[];
  try {
    names = await readdir(path);
  } catch (thrown) {
    const isMissing = systemCode(thrown) === "ENOENT";
    if (!isMissing) faults.push(`${path} can't be read: ${String(thrown)}`);
    return { ...NOTHING, wasUsed: !isMissing, isDamaged: false };
  }
  const found =
    (await readSnapshot(host, path, names, faults)) ??
    (await readJournal(host, join(path, JOURNAL), faults));
  return {
    ...(found ?? NOTHING),
    wasUsed: names.some((name) => !name.endsWith(".tmp")),
    isDamaged: found !== undefined && (found.saved ?? found.prepared) === undefined,
  };
}

/** Returns undefined if there is no journal, and no guests if it is damaged. */
async function readJournal(
  host: string,
  path: string,
  faults: string[],
): Promise<ReplayedGuests | undefined> {
  try {
    const found = await replayJournal(host, path);
    const lost = [...(found.prepared?.guests.values() ?? [])].find(hasStandIn);
    if (lost) faults.push(describeLostBody(lost.workload, "its body is missing"));
    return found;
  } catch (thrown) {
    if (systemCode(thrown) === "ENOENT") return undefined;
    faults.push(`${path} can't be used: ${messageOf(thrown)}`);
    return NOTHING;
  }
}
