import type { PolicyRecord } from "../record.ts";
import type { PolicyStore, StoredState } from "../store/policy-store.ts";

/** An in-memory policy store, for simulation and delivery benchmarks. */
export class MemoryStore implements PolicyStore {
  #record: PolicyRecord | undefined;

  probe(): Promise<void> {
    return Promise.resolve();
  }

  load(): Promise<StoredState> {
    return Promise.resolve({ record: this.#record, faults: [] });
  }

  save(record: PolicyRecord): Promise<void> {
    this.#record = record;
    return Promise.resolve();
  }
}
