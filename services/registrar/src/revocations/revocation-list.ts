import { Journal, type JournalFile, type JournalFolder } from "@ringwall/bus";
import type { RegistrarContext } from "../context.ts";
import { isRevoked, REVOKED_KEPT } from "../enrolment/workload-key.ts";
import type { RegistryChange } from "../registry/registry.ts";
import type { StoredWorkload } from "../registry/stored-workload.ts";
import { COMPLETE_UNTIL_FILE, type JournalEntry, REVOCATIONS } from "./revocation-format.ts";

/** The journal is marked complete this far ahead, which limits it to one such write a second. */
const MARK_AHEAD_MS = 1000;

interface RevokedWorkload {
  readonly keys: ReadonlySet<string>;
  /** Revision and time of the latest revocation. */
  readonly revision: number;
  readonly timeMs: number;
}

/** The host keys and join tokens that this registrar has seen revoked, in any copy of the store. */
export class RevocationList {
  readonly journal: Journal<JournalEntry>;
  readonly #context: RegistrarContext;
  readonly #workloads = new Map<string, RevokedWorkload>();
  readonly #tokens = new Set<string>();
  readonly #gaps: Extract<JournalEntry, { kind: "gap" }>[] = [];
  readonly #untilFile: JournalFile | undefined;
  #completeUntilMs = 0;
  #savedUntilMs = 0;

  /** Without a folder, the list lasts as long as the process. */
  constructor(context: RegistrarContext, folder: JournalFolder | undefined) {
    this.#context = context;
    this.journal = new Journal(context, folder, REVOCATIONS);
    this.#untilFile = folder?.(COMPLETE_UNTIL_FILE);
  }

  /** Loads the journal, and records the period in which this registrar did not run. */
  start(): void {
    this.journal.load();
    this.#applyJournal();
    this.#completeUntilMs = this.#savedUntilMs = this.#readCompleteUntil();
    const toMs = this.#context.moment().wallMs;
    // After a clock is set back, the times no longer tell which period was missed.
    if (this.#isSteppedBack(toMs)) this.#completeUntilMs = 0;
    this.#add({ kind: "gap", fromMs: this.#completeUntilMs, toMs });
  }

  /**
   * Writes the changes. Call it at the end of each step. Returns true if the journal has gained
   * entries, because its file could not be read until now.
   */
  save(): boolean {
    const { size } = this.journal.entries;
    this.journal.save();
    // The journal must never be marked complete past an entry that is not in the file.
    if (this.journal.problem === undefined) this.#saveCompleteUntil();
    if (this.journal.entries.size === size) return false;
    this.#applyJournal();
    return true;
  }

  /** Returns whether REGISTRY was watched without a gap between two times. */
  wasWatching(fromMs: number, toMs: number): boolean {
    return !this.#gaps.some((gap) => gap.fromMs < toMs && fromMs < gap.toMs);
  }

  hasKey(workload: string, key: string): boolean {
    return this.#workloads.get(workload)?.keys.has(key) === true;
  }

  /** Returns the last keys that were revoked for a workload, oldest first. */
  keysOf(workload: string): string[] {
    return [...(this.#workloads.get(workload)?.keys ?? [])].slice(-REVOKED_KEPT);
  }

  hasToken(key: string): boolean {
    return this.#tokens.has(key);
  }

  /** Returns whether a stored workload has a key that was revoked. */
  isUndoneBy({ record }: StoredWorkload): boolean {
    return record.keys.some((key) => this.hasKey(record.id, key));
  }

  addToken(key: string): void {
    if (!this.hasToken(key)) this.#add({ kind: "token-revoked", key });
  }

  /** Notes that a REGISTRY record with this storage time has been handled. */
  markWatched(timeMs: number): void {
    if (timeMs <= this.#completeUntilMs && !this.#isSteppedBack(timeMs)) return;
    this.#completeUntilMs = Math.ceil(timeMs) + MARK_AHEAD_MS;
  }

  /** Records a revocation or readmission, if the change is one. `isNew` is false while REGISTRY is first read. */
  changed({ id: workload, before, after }: RegistryChange, isNew = false): void {
    if (after === undefined) return;
    const { record, sequence } = after;
    const timeMs = Number(record.timeUnixMs);
    if (before !== undefined && before.record.keys.length > 0 && isRevoked(record)) {
      const keys = [...before.record.keys, ...before.record.retiredKeys];
      this.#add({ kind: "revoked", workload, keys, revision: sequence, timeMs });
      return;
    }
    const known = this.#workloads.get(workload);
    if (known === undefined) return;
    const { keys } = record;
    if (sequence < known.revision && timeMs < known.timeMs) {
      // The record predates the revocation. Its keys may have been replaced in between.
      if (keys.some((key) => !known.keys.has(key))) {
        this.#add({ ...known, kind: "revoked", workload, keys });
      }
      return;
    }
    // Only an operator creates a record that has a key and no lease.
    const isAdmitted = before === undefined ? isNew && !record.leased : isRevoked(before.record);
    if (isAdmitted && this.isUndoneBy(after)) this.#add({ kind: "readmitted", workload, keys });
  }

  #isSteppedBack(timeMs: number): boolean {
    return timeMs < this.#completeUntilMs - 2 * MARK_AHEAD_MS;
  }

  #add(entry: JournalEntry): void {
    this.#apply(entry);
    this.journal.set(JSON.stringify(entry), entry);
  }

  #applyJournal(): void {
    this.#gaps.length = 0;
    for (const entry of this.journal.entries.values()) this.#apply(entry);
  }

  #apply(entry: JournalEntry): void {
    if (entry.kind === "gap") {
      this.#gaps.push(entry);
    } else if (entry.kind === "token-revoked") {
      this.#tokens.add(entry.key);
    } else if (entry.kind !== "damaged") {
      const known = this.#workloads.get(entry.workload);
      const keys = new Set(known?.keys);
      for (const key of entry.keys) {
        if (entry.kind === "revoked") keys.add(key);
        else keys.delete(key);
      }
      const latest = entry.kind === "revoked" ? entry : known;
      if (latest !== undefined) {
        const { revision, timeMs } = latest;
        this.#workloads.set(entry.workload, { keys, revision, timeMs });
      }
    }
  }

  /** Returns 0 if the time is unknown, or a line was damaged since the coverage began. */
  #readCompleteUntil(): number {
    const latest = [...this.journal.entries.values()].findLast(
      (entry) => entry.kind === "damaged" || (entry.kind === "gap" && entry.fromMs === 0),
    );
    if (latest?.kind !== "gap") return 0;
    try {
      return Number(this.#untilFile?.read()[0]) || 0;
    } catch {
      return 0;
    }
  }

  #saveCompleteUntil(): void {
    if (this.#savedUntilMs === this.#completeUntilMs) return;
    this.#savedUntilMs = this.#completeUntilMs;
    try {
      this.#untilFile?.replace([this.#completeUntilMs], { flush: false });
    } catch {
      // The next record repeats the write. An earlier time only makes `accept-state` list more hosts.
    }
  }
}
