import type { ServiceContext } from "../service/service-context.ts";
import type { JournalFile } from "./json-lines-file.ts";

/** The file is rewritten once it has this many lines more than twice its entries. */
const SPARE_LINES = 1000;

/** Delay before a failed write is repeated. */
const RETRY_MS = 10_000;

/** Up to this many unsaved changes, each new change repeats a failed write at once. */
const EAGER_RETRY_CHANGES = 100;

/** Opens one of a service's journal files by its name. */
export type JournalFolder = (name: string) => JournalFile;

/** The name and format of a journal. */
export interface JournalFormat<Value> {
  readonly name: string;
  /** Validates a value that was read from the file. */
  readonly isValue: (value: Partial<Value>) => boolean;
  /** Set if each line is a value without its key. Such a journal cannot remove entries. */
  readonly bare?: {
    readonly keyOf: (value: Value) => string;
    /** The value that is loaded in place of a damaged line. */
    readonly damaged: Value;
  };
}

/**
 * A map that a service keeps on its own disk, where a restore of the store does not reach. Each
 * line of the file is `[key, value]`, or `[key]` for a removal, and the last line for a key counts.
 * While the file cannot be written, or without a folder, the entries last as long as the process.
 */
export class Journal<Value extends object> {
  readonly #context: ServiceContext<object>;
  readonly #format: JournalFormat<Value>;
  readonly #file: JournalFile | undefined;
  readonly #entries = new Map<string, Value>();
  /** The keys whose latest change is not in the file. */
  readonly #unsaved = new Set<string>();
  #lines = 0;
  /** True while the file may have entries that could not be read. */
  #isUnread = false;
  #failure: { readonly reason: string; retryAtMs: number } | undefined;

  constructor(
    context: ServiceContext<object>,
    folder: JournalFolder | undefined,
    format: JournalFormat<Value>,
  ) {
    this.#context = context;
    this.#format = format;
    this.#file = folder?.(format.name);
  }

  /** The entries, starting with the one that was changed longest ago. */
  get entries(): ReadonlyMap<string, Value> {
    return this.#entries;
  }

  /** Why the file is out of date; undefined if it is not. */
  get problem(): string | undefined {
    return this.#failure?.reason;
  }

  /** Reads the file, which other instances may have written too. Skips damaged lines. */
  load(): void {
    this.#isUnread = !this.#useFile((file) => {
      const lines = file.read();
      this.#lines = lines.length;
      for (const line of lines) {
        const entry = this.#parse(line);
        if (entry !== undefined && !this.#unsaved.has(entry[0])) this.#put(...entry);
      }
      for (const key of this.#unsaved) this.#put(key, this.#entries.get(key));
    });
  }

  /** Sets an entry, or removes it if `value` is undefined. `save` writes the change. */
  set(key: string, value: Value | undefined): void {
    this.#put(key, value);
    if (this.#file === undefined) return;
    this.#unsaved.delete(key);
    this.#unsaved.add(key);
    if (this.#unsaved.size <= EAGER_RETRY_CHANGES) this.retryNow();
  }

  /** Lets the next `save` repeat a failed write without waiting. Call it when the service stops. */
  retryNow(): void {
    if (this.#failure !== undefined) this.#failure.retryAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Removes the entries that were changed longest ago, until `limit` are left. */
  trim(limit: number): void {
    for (const key of this.#entries.keys()) {
      if (this.#entries.size <= limit) return;
      this.set(key, undefined);
    }
  }

  /** Writes the changes, if there are any. Call it at the end of each step. */
  save(): void {
    if (this.#failure === undefined) {
      if (this.#unsaved.size === 0) return;
    } else if (this.#context.moment().monotonicMs < this.#failure.retryAtMs) {
      return;
    }
    if (this.#isUnread) this.load();
    this.#useFile((file) => {
      const lines = this.#lines + this.#unsaved.size;
      // A rewrite must not drop the entries of a file that could not be read.
      const isCompacted = lines > 2 * this.#entries.size + SPARE_LINES && !this.#failure;
      if (isCompacted) file.replace([...this.#entries.keys()].map((key) => this.#lineOf(key)));
      else file.append([...this.#unsaved].map((key) => this.#lineOf(key)));
      this.#lines = isCompacted ? this.#entries.size : lines;
      this.#unsaved.clear();
      if (!this.#isUnread) this.#failure = undefined;
    });
  }

  #parse(line: unknown): [string, Value | undefined] | undefined {
    const { bare, isValue } = this.#format;
    const isValid = (value: unknown): value is Value =>
      typeof value === "object" && value !== null && isValue(value);
    if (bare !== undefined) {
      const value = isValid(line) ? line : bare.damaged;
      return [bare.keyOf(value), value];
    }
    const [key, value]: unknown[] = Array.isArray(line) ? line : [];
    if (typeof key !== "string") return undefined;
    return value === undefined || isValid(value) ? [key, value] : undefined;
  }

  #lineOf(key: string): unknown {
    const value = this.#entries.get(key);
    if (this.#format.bare !== undefined) return value;
    return value === undefined ? [key] : [key, value];
  }

  #put(key: string, value: Value | undefined): void {
    this.#entries.delete(key);
    if (value !== undefined) this.#entries.set(key, value);
  }

  /** Returns false if `use` has failed. */
  #useFile(use: (file: JournalFile) => void): boolean {
    try {
      if (this.#file !== undefined) use(this.#file);
      return true;
    } catch (error) {
      const { outbox, moment } = this.#context;
      const reason = String(error);
      if (this.#failure === undefined) {
        const message = `${this.#format.name} is kept in memory only; set RINGWALL_REVOCATIONS_DIR to a writable directory`;
        outbox.log("warn", message, { reason });
      }
      this.#failure = { reason, retryAtMs: moment().monotonicMs + RETRY_MS };
      return false;
    }
  }
}

/** True for an array of strings. */
export function isStringList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((each) => typeof each === "string");
}
