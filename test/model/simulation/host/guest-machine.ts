import type { LocalGuest } from "@ringwall/agent";
import type { BodyDigest } from "@ringwall/wire";
import type { GuestTable } from "../../../../packages/host/guest-tables/src/guest-backend.ts";
import { bodiesOf } from "../../../../packages/host/guest-tables/src/table/compile-table.ts";
import type { AddressSource } from "../schedule/guests.ts";

/** The parts of a host that concern guests: those that run on it, and the kernel's table for them. */
export class GuestMachine {
  readonly source: AddressSource;
  /** By key. Guests outlive the agent, and come back with the same addresses after a reboot. */
  readonly running = new Map<string, LocalGuest>();
  /** Bodies that the kernel rejects permanently. */
  readonly refuses = new Set<string>();
  /** Undefined if there is none, so that all traffic of the guests passes. */
  table: GuestTable | undefined;
  readonly #taken = new Set<BodyDigest>();
  #refusesNext = false;

  constructor(source: AddressSource) {
    this.source = source;
  }

  /** Makes the kernel permanently reject the next new body that has inbound rules. */
  refuseNext(): void {
    this.#refusesNext = true;
  }

  /** Loads a table, unless it has bodies that the kernel rejects. Returns those. */
  load(table: GuestTable): ReadonlyMap<BodyDigest, string> {
    const bodies = bodiesOf(table);
    const refused = new Map<BodyDigest, string>();
    for (const { digest, policy } of bodies) {
      if (this.#refusesNext && !this.#taken.has(digest) && policy.inboundRules.length > 0) {
        this.#refusesNext = false;
        this.refuses.add(digest);
      }
      if (this.refuses.has(digest)) refused.set(digest, "Operation not supported");
    }
    if (refused.size > 0) return refused;
    for (const { digest } of bodies) this.#taken.add(digest);
    this.table = table;
    return refused;
  }
}
