import { join } from "node:path";
import { messageOf, systemCode } from "@ringwall/basics";
import { syncDirectory } from "@ringwall/files";
import { type GuestState, hasStandIn } from "../guests/guest-record.ts";
import { isStoredAlike } from "./guest-change.ts";
import { GuestJournal, type ReplayedGuests, replayJournal } from "./guest-journal.ts";
import { type DirectoryContent, describeLostBody, GuestSnapshot } from "./guest-snapshot.ts";

type Files =
  /** The files hold the saved guests and nothing newer. They stay as they are until a change. */
  | { readonly kind: "settled"; isDirectorySynced: boolean }
  | { readonly kind: "appending"; readonly journal: GuestJournal }
  /** The files may be missing, torn or not durable, so the next write starts a new journal. */
  | { readonly kind: "unsettled" };

const JOURNAL = "journal";

/**
 * A host's guests on disk, as a journal. The snapshot that an older agent left stays until the first change.
 *
 * The guests count as lost if the journal is damaged, because the records before the damage may
 * allow what a later one revoked.
 */
export class GuestDirectory {
  readonly #host: string;
  readonly #path: string;
  readonly #snapshot: GuestSnapshot;
  #files: Files = { kind: "unsettled" };
  #saved: GuestState | undefined;

  constructor(host: string, path: string) {
    this.#host = host;
    this.#path = path;
    this.#snapshot = new GuestSnapshot(host, path);
  }

  /** Reads the directory and changes nothing in it. Damage is added to `faults`. */
  async load(faults: string[]): Promise<DirectoryContent> {
    const found = await readGuests(this.#snapshot, faults);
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
    await this.#snapshot.clear();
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

/**
 * Reads a directory in either format. A journal beside a snapshot is ignored: it counts only once the
 * snapshot is deleted, and an older agent may have written the snapshot after it.
 */
export async function readGuests(
  snapshot: GuestSnapshot,
  faults: string[],
): Promise<DirectoryContent & ReplayedGuests> {
  const { mayHaveHeads, ...content } = await snapshot.load(faults);
  if (mayHaveHeads) return { ...content, isSynced: true };
  const journal = join(snapshot.path, JOURNAL);
  try {
    const found = await replayJournal(snapshot.host, journal);
    const lost = [...(found.prepared?.guests.values() ?? [])].find(hasStandIn);
    if (lost) faults.push(describeLostBody(lost.workload, `body ${lost.digest} is missing`));
    return { ...content, ...found };
  } catch (thrown) {
    if (systemCode(thrown) !== "ENOENT")
      faults.push(`${journal} can't be used: ${messageOf(thrown)}`);
    return { ...content, isSynced: false };
  }
}
