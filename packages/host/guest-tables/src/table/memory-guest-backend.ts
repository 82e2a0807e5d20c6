import type { DriftReport } from "@ringwall/host-table";
import type { BodyDigest } from "@ringwall/wire";
import { type FoundTable, type GuestBackend, type GuestTable, holderOf } from "../guest-backend.ts";
import { bodiesOf, isEnforcing } from "./compile-table.ts";

/** An in-memory backend that enforces nothing, for simulation and delivery benchmarks. */
export class MemoryGuestBackend implements GuestBackend {
  /** Digests of the bodies that this backend refuses to install. */
  readonly refuses = new Set<BodyDigest>();
  /** Number of successful installs. */
  installs = 0;
  /** What `findBypass` reports. */
  bypass = "";
  #table: GuestTable | undefined;

  /** The installed table. */
  get table(): GuestTable | undefined {
    return this.#table;
  }

  install(table: GuestTable): Promise<ReadonlyMap<BodyDigest, string>> {
    const refused = new Map<BodyDigest, string>();
    for (const { digest } of this.refuses.size === 0 ? [] : bodiesOf(table)) {
      if (!this.refuses.has(digest)) continue;
      refused.set(digest, "the memory backend is configured to refuse this policy");
    }
    if (refused.size === 0) {
      this.#table = table;
      this.installs += 1;
    }
    return Promise.resolve(refused);
  }

  current(): Promise<FoundTable | undefined> {
    const table = this.#table;
    const filtered = [...(table?.bindings ?? [])].filter(([, { rules }]) => rules !== "open");
    const holders = new Map(filtered.map(([address, binding]) => [address, holderOf(binding)]));
    const open = [...(table?.bindings.values() ?? [])].filter(({ rules }) => rules === "open");
    const listed = {
      holders,
      ...(open.length > 0 && { openHolders: new Set(open.map(holderOf)) }),
    };
    return Promise.resolve(table && { isEnforcing: isEnforcing(table), ...listed });
  }

  findBypass(): Promise<string> {
    return Promise.resolve(this.bypass);
  }

  repairDrift(): Promise<DriftReport> {
    return Promise.resolve({ repaired: 0, detail: "" });
  }

  remove(): Promise<void> {
    this.#table = undefined;
    return Promise.resolve();
  }
}
