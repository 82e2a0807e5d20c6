import type { StoredRecord } from "@ringwall/actor";
import { HEADER, isRemoval, keptText, type Names, registryKey, TakeOvers } from "@ringwall/logs";

/** Which workloads the registry knows, and whose keys speak for them; records are read by headers. */
export class RegistryIds {
  /** When partitions were taken over: tells places of another life of the stream. */
  readonly owners = new TakeOvers();
  readonly #keys = new Map<string, string>();
  readonly #retired = new Map<string, string>();
  readonly #names: Names;

  constructor(names: Names) {
    this.#names = names;
  }

  /** Takes a record; the workload whose presence in the registry or whose keys changed, if one's did. */
  takeRecord(record: StoredRecord): string | undefined {
    const key = registryKey(this.#names, record.subject);
    if (key?.kind !== "workload") return undefined;
    const { id } = key;
    const retired = record.headers[HEADER.retiredKeys];
    if (retired === undefined) {
      this.#retired.delete(id);
    } else {
      this.#retired.set(keptText(id), keptText(retired));
    }
    if (isRemoval(record)) return this.#keys.delete(id) ? id : undefined;
    const keys = record.headers[HEADER.keys] ?? "";
    if (this.#keys.get(id) === keys) return undefined;
    this.#keys.set(keptText(id), keptText(keys));
    return id;
  }

  /** Keys that speak for a workload. */
  keysOf(workload: string): readonly string[] {
    const keys = this.#keys.get(workload) ?? "";
    return keys === "" ? [] : keys.split(",");
  }

  /**
   * A key that may speak for a workload; undefined if the registry knows the workload and another key
   * does. It is the registry's own text: one cut out of a subject would keep the whole subject.
   */
  admitted(workload: string, key: string): string | undefined {
    const keys = this.#keys.get(workload);
    if (keys === undefined) return key;
    if (keys.includes(",")) return keys.split(",").find((known) => known === key);
    return keys !== "" && keys === key ? keys : undefined;
  }

  /** True if the workload's host has replaced this key. */
  isRetired(workload: string, key: string): boolean {
    return this.#retired.get(workload)?.split(",").includes(key) === true;
  }

  /** True if the registry has the workload. */
  has(workload: string): boolean {
    return this.#keys.has(workload);
  }

  /** Forgets everything: the bucket is another one. */
  clear(): void {
    this.#keys.clear();
    this.#retired.clear();
  }
}
