import type { GuestState, LocalGuest } from "@ringwall/agent";
import type { Inputs } from "@ringwall/wire";
import {
  type GuestRecord,
  hasStandIn,
} from "../../../../packages/host/agent/src/guests/guest-record.ts";
import type { GuestTable } from "../../../../packages/host/guest-tables/src/guest-backend.ts";
import type { AddressSource } from "../schedule/guests.ts";
import { short } from "./hex.ts";
import { isOlder } from "./host-checks.ts";
import type { Loaded, OpeningChecks } from "./opening-checks.ts";
import { ALL_OPEN, opennessOfPolicy } from "./openness.ts";
import { Violation } from "./violation.ts";

/** A guest's policy, as a gateway sends it or a host holds it. */
export interface Head {
  readonly workload: string;
  readonly instance: string;
  readonly epoch: bigint;
  readonly version: bigint;
  readonly digest: string;
  readonly inputs: Inputs | undefined;
}

interface GuestHostDeps {
  readonly host: string;
  readonly source: AddressSource;
  readonly guests: { checkHead(host: string, head: Head): void };
  readonly openings: OpeningChecks;
}

/** Checks what one host installs and stores for its guests. */
export class GuestHostChecks {
  readonly #deps: GuestHostDeps;
  /** The latest record that the enforcer was given for each guest, instance and body. */
  readonly #offered = new Map<string, GuestRecord>();
  /** The instance of the latest such record for each guest, registered address and body. */
  readonly #instances = new Map<string, string>();
  /** The guests and versions that were ever installed and stored. */
  readonly #settled = new Map<string, Set<GuestRecord>>();
  #latest: GuestState["guests"] = new Map();
  #accepted: GuestState["guests"] = new Map();
  #saved: GuestState["guests"] = new Map();
  /** The last policy in the kernel of each running guest, by key. */
  #loaded = new Map<string, Loaded>();
  /** Checks that wait for `flush`, because the agent's code would catch a Violation. */
  #pending: (() => void)[] = [];

  constructor(deps: GuestHostDeps) {
    this.#deps = deps;
  }

  /** The guests that the enforcer accepted last. */
  get held(): GuestState["guests"] {
    return this.#accepted;
  }

  /** Returns the policies of this version of a guest that the host ever had both installed and stored. */
  settled(workload: string, version: bigint): Iterable<GuestRecord> {
    return this.#settled.get(`${workload} ${version}`) ?? [];
  }

  /** Notes a reboot, after which the policies on disk are the best that the host has. */
  rebooted(): void {
    this.#loaded.clear();
  }

  /** Discards the host's history because it was restored from an older disk image. */
  forget(): void {
    this.#saved = new Map();
  }

  /** Observes the guests that the session hands to the enforcer. */
  offered({ guests }: GuestState): void {
    const [before, saved] = [this.#latest, this.#saved];
    this.#latest = guests;
    for (const record of guests.values()) {
      const { workload, instance, addresses, body } = record;
      if (before.get(workload) === record) continue;
      this.#offered.set(`${workload} ${instance} ${body.digest}`, record);
      for (const address of addresses) {
        this.#instances.set(`${workload} ${address} ${body.digest}`, instance);
      }
      this.#pending.push(() => this.#checkRecord(record, saved.get(workload)));
    }
  }

  accepted({ guests }: GuestState): void {
    this.#accepted = guests;
  }

  saved({ guests }: GuestState): void {
    this.#saved = guests;
    for (const guest of guests.values())
      this.#settled.getOrInsert(`${guest.workload} ${guest.version}`, new Set()).add(guest);
  }

  /** Runs the pending checks. Call it outside the agent's call stack. */
  flush(): void {
    const pending = this.#pending;
    this.#pending = [];
    for (const check of pending) check();
  }

  /** Checks a table that the kernel has loaded. `running` are the guests that the enforcer knew of. */
  loaded({ bindings }: GuestTable, running: readonly LocalGuest[]): void {
    const { host, source, openings } = this.#deps;
    const loaded = new Map<string, Loaded>();
    const guests = source === "local" ? running : this.#registered(bindings);
    for (const { key, workload, instance, addresses } of guests) {
      const rules = bindings.get(addresses[0] ?? "")?.rules ?? "open";
      const before = this.#loaded.get(key);
      if (rules === "closed") {
        if (before !== undefined) loaded.set(key, before);
        continue;
      }
      let after: Loaded = { body: "no rules", open: ALL_OPEN, inputs: undefined };
      if (rules !== "open") {
        const record = this.#offered.get(`${workload} ${instance} ${rules.digest}`);
        if (record === undefined) {
          const words = `${host} applies ${short(rules.digest)} to ${workload} "${instance}"`;
          throw new Violation("I9", `${words}, which got no such policy`);
        }
        const open = opennessOfPolicy(rules.digest, rules.policy);
        after = { body: rules.digest, open, inputs: record.inputs };
        if (hasStandIn(record)) after = before ?? { ...after, open: ALL_OPEN };
      }
      if (before !== undefined) openings.checkStep(workload, before, after);
      loaded.set(key, after);
    }
    this.#loaded = loaded;
  }

  /** Returns the guests of a table that was built from registered addresses. */
  #registered(bindings: GuestTable["bindings"]): readonly LocalGuest[] {
    return [...bindings].flatMap(([address, { workload, rules }]) => {
      if (typeof rules === "string") return [];
      const instance = this.#instances.get(`${workload} ${address} ${rules.digest}`) ?? "";
      return { key: instance, workload, instance, addresses: [address], isExempt: false };
    });
  }

  #checkRecord(record: GuestRecord, saved: GuestRecord | undefined): void {
    const { host, guests } = this.#deps;
    const { workload, epoch, version, body, lostDigest = body.digest } = record;
    if (lostDigest !== "") guests.checkHead(host, { ...record, digest: lostDigest });
    if (saved !== undefined && isOlder(record, saved)) {
      const words = `${host} installs ${epoch}/${version} of ${workload}`;
      throw new Violation("I1", `${words}, it had stored ${saved.epoch}/${saved.version}`);
    }
  }
}
