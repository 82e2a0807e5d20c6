import { RecentMap } from "./recent-map.ts";

/** Says that `name` leads to `value`: an address, or the target of an alias. */
export interface NameRecord {
  readonly name: string;
  readonly value: string;
  readonly expiresAt: number;
  /** False if the name has only appeared as the target of an alias. */
  readonly wasAsked: boolean;
}

/** A bounded set of records that can be searched from both ends. Results are oldest first. */
export class RecordCache {
  evictions = 0;
  readonly #records: RecentMap<NameRecord>;
  readonly #byName = new Index();
  readonly #byValue = new Index();

  constructor(limit: number) {
    this.#records = new RecentMap(limit);
  }

  get size(): number {
    return this.#records.size;
  }

  /** Adds or renews a record. Its life never gets shorter, because a client may have cached it. */
  add(added: NameRecord): void {
    const key = keyOf(added);
    const known = this.#records.get(key);
    if (known !== undefined) this.#delete(known);
    const record = {
      name: added.name,
      value: added.value,
      expiresAt: Math.max(added.expiresAt, (known ?? added).expiresAt),
      wasAsked: added.wasAsked || known?.wasAsked === true,
    };
    this.#byName.add(record.name, record);
    this.#byValue.add(record.value, record);
    const evicted = this.#records.put(key, record);
    if (evicted === undefined) return;
    this.evictions += 1;
    this.#delete(evicted);
  }

  all(): Iterable<NameRecord> {
    return this.#records.values();
  }

  withName(name: string): NameRecord[] {
    return this.#byName.get(name);
  }

  withValue(value: string, limit?: number): NameRecord[] {
    return this.#byValue.get(value, limit);
  }

  expire(now: number): void {
    for (const record of this.all()) if (record.expiresAt <= now) this.#delete(record);
  }

  #delete(record: NameRecord): void {
    this.#records.delete(keyOf(record));
    this.#byName.delete(record.name, record);
    this.#byValue.delete(record.value, record);
  }
}

function keyOf({ name, value }: NameRecord): string {
  return [name, value].join(" ");
}

/** Most keys have one record, and a set for each of them would double the memory. */
class Index {
  readonly #entries = new Map<string, NameRecord | Set<NameRecord>>();

  get(key: string, limit = Number.POSITIVE_INFINITY): NameRecord[] {
    const entry = this.#entries.get(key);
    if (entry === undefined) return [];
    const records: NameRecord[] = [];
    for (const record of entry instanceof Set ? entry : [entry]) {
      if (records.push(record) === limit) break;
    }
    return records;
  }

  add(key: string, record: NameRecord): void {
    const entry = this.#entries.get(key);
    if (entry instanceof Set) entry.add(record);
    else this.#entries.set(key, entry === undefined ? record : new Set([entry, record]));
  }

  delete(key: string, record: NameRecord): void {
    const entry = this.#entries.get(key);
    if (entry instanceof Set && entry.size > 1) entry.delete(record);
    else this.#entries.delete(key);
  }
}
