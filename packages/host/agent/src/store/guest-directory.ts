import { rm } from "node:fs/promises";
import { join } from "node:path";
import { messageOf, systemCode } from "@ringwall/basics";
import { syncDirectory } from "@ringwall/files";
import { type GuestState, hasStandIn } from "../guests/guest-record.ts";
import { isStoredAlike } from "./guest-change.ts";
import { GuestJournal, type ReplayedGuests, replayJournal } from "./guest-journal.ts";
import { type DirectoryContent, describeLostBody, GuestSnapshot } from "./guest-snapshot.ts";

type Files =
  /** The files hold the saved guests and nothing newer. They stay as they are until a change. */
  | { readonly kind: "settled"; readonly isSnapshot: boolean; isDirectorySynced: boolean }
  | { readonly kind: "appending"; readonly journal: GuestJournal }
  /** The files may be missing, torn or not durable, so the next write starts a new journal. */
  | { readonly kind: "unsettled" };

/**
 * A host's guests on disk: a journal while they change, and a snapshot once the agent has stopped.
 *
 * Older agents read only the snapshot, and would install an outdated one over newer rules. So the
 * snapshot is deleted before the journal counts, and such an agent takes the guests for lost. For
 * the same reason, a journal beside a snapshot is ignored: an older agent may have run since.
 *
 * The guests also count as lost if the journal is damaged, because the records before the damage may
 * allow what a later one revoked. Rewriting the snapshot for each change would take four syncs, and bytes
 * in proportion to the guests.
 */
export class GuestDirectory {
  readonly #host: string;
  readonly #path: string;
  readonly #journalPath: string;
  readonly #snapshot: GuestSnapshot;
  #files: Files = { kind: "unsettled" };
  #saved: GuestState | undefined;
  #prepared: GuestState | undefined;

  constructor(host: string, path: string) {
    this.#host = host;
    this.#path = path;
    this.#journalPath = join(path, "journal");
    this.#snapshot = new GuestSnapshot(host, path);
  }

  /** Reads the directory and changes nothing in it. Damage is added to `faults`. */
  async load(faults: string[]): Promise<DirectoryContent> {
    const snapshot = await this.#snapshot.load(faults);
    const isSnapshot = snapshot.mayHaveHeads;
    const found = isSnapshot ? { ...snapshot, isSynced: true } : await this.#replay(faults);
    this.#saved = found?.saved;
    this.#prepared = found?.prepared;
    this.#files =
      found?.isSynced && this.#isSaved(found.prepared) && faults.length === 0
        ? { kind: "settled", isSnapshot, isDirectorySynced: false }
        : { kind: "unsettled" };
    return { saved: this.#saved, prepared: this.#prepared, wasUsed: snapshot.wasUsed };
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

  /** Replaces the journal with a snapshot, unless it ends with guests that were not installed. */
  async close(): Promise<void> {
    const state = this.#prepared;
    if ((this.#files.kind === "settled" && this.#files.isSnapshot) || !this.#isSaved(state)) return;
    this.#files = { kind: "unsettled" };
    await this.#snapshot.save(state);
    await rm(this.#journalPath, { force: true });
    this.#files = { kind: "settled", isSnapshot: true, isDirectorySynced: true };
  }

  #isSaved(state: GuestState | undefined): state is GuestState {
    return state !== undefined && isStoredAlike(this.#saved, state);
  }

  async #write(state: GuestState, isInstalled: boolean): Promise<void> {
    const isWritten = await this.#update(state, isInstalled).catch(() => false);
    this.#prepared = state;
    if (isInstalled) this.#saved = state;
    if (isWritten) return;
    this.#files = { kind: "unsettled" };
    const journal = await GuestJournal.create(this.#host, this.#journalPath, this.#saved, state);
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

  async #replay(faults: string[]): Promise<ReplayedGuests | undefined> {
    try {
      const found = await replayJournal(this.#host, this.#journalPath);
      const lost = [...(found.prepared?.guests.values() ?? [])].find(hasStandIn);
      if (lost) faults.push(describeLostBody(lost.workload, `body ${lost.digest} is missing`));
      return found;
    } catch (thrown) {
      const why = messageOf(thrown);
      if (systemCode(thrown) !== "ENOENT")
        faults.push(`${this.#journalPath} can't be used: ${why}`);
      return undefined;
    }
  }
}
