import { copyString } from "@ringwall/streams";

/** The keys that any workload's record lists as revoked. */
export class RevokedKeys {
  /** Each record's header, by workload. */
  readonly #headers = new Map<string, string>();
  /** The number of records that list each key. */
  readonly #counts = new Map<string, number>();

  /** Replaces a workload's comma-separated keys. Returns true if they changed. */
  apply(workload: string, header: string | undefined): boolean {
    const former = this.#headers.get(workload);
    if (former === header) return false;
    this.#count(former, -1);
    this.#count(header, 1);
    if (header === undefined) this.#headers.delete(workload);
    else this.#headers.set(copyString(workload), copyString(header));
    return true;
  }

  has(key: string): boolean {
    return this.#counts.has(key);
  }

  /** True if a workload's record lists any. */
  isListedBy(workload: string): boolean {
    return this.#headers.has(workload);
  }

  clear(): void {
    this.#headers.clear();
    this.#counts.clear();
  }

  #count(header: string | undefined, change: number): void {
    for (const key of header?.split(",") ?? []) {
      const count = (this.#counts.get(key) ?? 0) + change;
      if (count === 0) this.#counts.delete(key);
      else this.#counts.set(copyString(key), count);
    }
  }
}
