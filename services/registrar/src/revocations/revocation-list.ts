import type { RegistrarContext } from "../context.ts";
import { isRevoked } from "../enrolment/workload-key.ts";
import type { RegistryChange } from "../registry/registry.ts";
import type { StoredWorkload } from "../registry/stored-workload.ts";
import type { JournalEntry, RevocationJournal } from "./journal.ts";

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
  readonly #context: RegistrarContext;
  readonly #workloads = new Map<string, RevokedWorkload>();
  readonly #tokens = new Set<string>();
  readonly #gaps: Extract<JournalEntry, { kind: "gap" }>[] = [];
  #journal: RevocationJournal | undefined;
  #completeUntilMs = 0;

  /** Without a journal, the list lasts as long as the process. */
  constructor(context: RegistrarContext, journal: RevocationJournal | undefined) {
    this.#context = context;
    this.#journal = journal;
  }

  /** Loads the journal, and records the period in which this registrar did not run. */
  start(): void {
    this.#useJournal((journal) => {
      const { entries, completeUntilMs } = journal.read();
      for (const entry of entries) this.#apply(entry);
      this.#completeUntilMs = completeUntilMs;
    });
    const toMs = this.#context.moment().wallMs;
    this.#add({ kind: "gap", fromMs: this.#completeUntilMs, toMs });
  }

  /** Returns whether REGISTRY was watched without a gap between two times. */
  wasWatching(fromMs: number, toMs: number): boolean {
    return !this.#gaps.some((gap) => gap.fromMs < toMs && fromMs < gap.toMs);
  }

  hasKey(workload: string, key: string): boolean {
    return this.#workloads.get(workload)?.keys.has(key) === true;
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
    if (timeMs <= this.#completeUntilMs) return;
    this.#completeUntilMs = Math.ceil(timeMs) + MARK_AHEAD_MS;
    this.#useJournal((journal) => journal.markComplete(this.#completeUntilMs));
  }

  /** Records a revocation or readmission, if the change is one. */
  changed({ id: workload, before, after }: RegistryChange): void {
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
    } else if (before !== undefined && isRevoked(before.record) && this.isUndoneBy(after)) {
      this.#add({ kind: "readmitted", workload, keys });
    }
  }

  #add(entry: JournalEntry): void {
    this.#apply(entry);
    this.#useJournal((journal) => journal.append(entry));
  }

  #apply(entry: JournalEntry): void {
    if (entry.kind === "gap") {
      this.#gaps.push(entry);
    } else if (entry.kind === "token-revoked") {
      this.#tokens.add(entry.key);
    } else {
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

  /**
   * Stops using the journal after its first error, so that it is never marked complete past a lost
   * entry.
   */
  #useJournal(use: (journal: RevocationJournal) => void): void {
    try {
      if (this.#journal !== undefined) use(this.#journal);
    } catch (error) {
      this.#journal = undefined;
      const message =
        "revocations are kept in memory only; set RINGWALL_REVOCATIONS_DIR to a writable directory";
      this.#context.outbox.log("warn", message, { reason: String(error) });
    }
  }
}
