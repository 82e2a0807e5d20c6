import { hash } from "node:crypto";
import { isStringList, Journal, type JournalFolder, type JournalFormat } from "@ringwall/bus";
import type { RegistryFollower, RegistryReference } from "@ringwall/streams";
import { NodeRole, Presence, type ServiceList, type WorkloadRecord } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import { RETIRED_KEPT } from "../enrolment/workload-key.ts";
import { isPod } from "../guests/guest-rules.ts";

/** The journal has room for this many more entries than there are workloads, for the removed ones. */
const REMOVED_KEPT = 10_000;

const DAY_MS = 86_400_000;

/** A removal is forgotten after this time, by the clock of the store. */
const REMOVED_KEPT_MS = 365 * DAY_MS;

const STATES = ["present", "expired", "removed"] as const;

/** What was last known of a workload. */
interface Entry {
  readonly state: (typeof STATES)[number];
  readonly keys: readonly string[];
  /** The last few keys that it no longer has. */
  readonly formerKeys: readonly string[];
  /** A digest of what its keys are good for: see `termsOf`. */
  readonly terms: string;
  /** The REGISTRY revision at which this was true, and the time of that record. */
  readonly revision: number;
  readonly timeMs: number;
  /** The last takeover at or before that revision. A stored entry may lack it. */
  readonly takeover?: {
    readonly partition: number;
    readonly revision: number;
    readonly id: number;
  };
  /** The time in the workload's record, which is later than `timeMs` after a clock is set back. */
  readonly recordMs?: number;
  /** WorkloadRecord.allowed_services, if it has such a list. */
  readonly services?: JournalledList;
}

interface JournalledList {
  readonly patterns: readonly string[];
  readonly setMs: number;
}

const FORMAT: JournalFormat<Entry> = {
  name: "workloads.jsonl",
  isValue: (entry) =>
    STATES.some((state) => state === entry.state) &&
    typeof entry.terms === "string" &&
    [entry.keys, entry.formerKeys].every(isStringList) &&
    [entry.revision, entry.timeMs].every(Number.isFinite) &&
    (entry.services === undefined ||
      (isStringList(entry.services?.patterns) && Number.isSafeInteger(entry.services.setMs))) &&
    (entry.takeover === undefined || Number.isInteger(entry.takeover?.revision)),
};

/** A REGISTRY record's revision and storage time. */
export type Position = Pick<Entry, "revision" | "timeMs">;

/** The change that brings a restored record up to date. */
export type Repair =
  | { readonly kind: "remove" | "revoke" | "expire" }
  | ({ readonly kind: "services" } & JournalledList)
  | {
      readonly kind: "keys";
      readonly keys: readonly string[];
      readonly retired: readonly string[];
    };

/**
 * Keeps outside the store which keys and list of services each workload has, and whether it has expired
 * or was removed. Pods are left out, because their cluster says which of them exist.
 */
export class WorkloadJournal {
  readonly journal: Journal<Entry>;
  /** REGISTRY's creation time, which a restore keeps. The entries of another stream do not apply. */
  origin = "";
  #sweptMs = 0;

  constructor(context: RegistrarContext, folder: JournalFolder | undefined) {
    this.journal = new Journal(context, folder, FORMAT);
  }

  /** Records a workload as of `position`. `fleetSize` is the number of registered workloads. */
  record(
    record: WorkloadRecord,
    isRemoved: boolean,
    position: Position,
    fleetSize: number,
    follower?: Pick<RegistryFollower, "takeover">,
  ): void {
    this.#sweep(position.timeMs);
    if (isPod(record)) return;
    const known = this.#entryOf(record.id);
    const state = isRemoved ? "removed" : stateOf(record);
    const keys = isRemoved ? [] : record.keys;
    // Until it has a key or a list, or ends, a workload has nothing that a restore could bring back.
    const { state: knownState = "present", keys: knownKeys = [] } = known ?? {};
    const services = record.allowedServices && journalledList(record.allowedServices);
    const isSameList = services?.setMs === known?.services?.setMs;
    if (state === knownState && isSame(keys, knownKeys) && isSameList) return;
    const all = [...(known?.formerKeys ?? record.retiredKeys), ...knownKeys, ...record.keys];
    const formerKeys = [...new Set(all)].filter((key) => !keys.includes(key)).slice(-RETIRED_KEPT);
    const last = follower?.takeover;
    const takeover = last && {
      partition: last.partition,
      revision: Number(last.revision),
      id: last.id,
    };
    const origin = {
      ...position,
      ...(takeover && { takeover }),
      recordMs: Number(record.timeUnixMs),
    };
    const entry = {
      state,
      keys,
      formerKeys,
      terms: termsOf(record),
      ...(services && { services }),
      ...origin,
    };
    this.journal.set(`${this.origin} ${record.id}`, entry);
    this.journal.trim(fleetSize + REMOVED_KEPT);
  }

  /**
   * Returns the repairs of a record that a restore has brought back, or none if it is current.
   * `isLost` tells whether REGISTRY has lost a position.
   */
  repairsOf(record: WorkloadRecord, isLost: (position: RegistryReference) => boolean): Repair[] {
    const entry = isPod(record) ? undefined : this.#entryOf(record.id);
    if (entry === undefined) return [];
    const { state, keys, formerKeys, revision, timeMs, takeover, services, recordMs = 0 } = entry;
    // Another registrar may have rewritten the record since the restore, but not with a former key.
    const isOld =
      record.timeUnixMs < timeMs ||
      record.timeUnixMs <= recordMs ||
      record.keys.some((key) => formerKeys.includes(key));
    const position = {
      registryRevision: BigInt(revision),
      registryTimeUnixMs: BigInt(timeMs),
      registryTakeover: takeover && { ...takeover, revision: BigInt(takeover.revision) },
    };
    if (!isLost(position)) return [];
    // A list has its own time, so it is also repaired on a record that was rewritten since.
    const list = services && ({ kind: "services", ...services } as const);
    const listing = list === undefined || isRepaired(record, list) ? [] : [list];
    if (!isOld) return listing;
    if (state === "removed") return [{ kind: "remove" }];
    const expiry: Repair[] = state === "expired" && record.leased ? [{ kind: "expire" }] : [];
    if (isSame(record.keys, keys)) return [...listing, ...expiry];
    // A key that joined on other terms must not inherit the restored labels.
    const mayKeep = keys.length > 0 && termsOf(record) === entry.terms;
    if (mayKeep) return [{ kind: "keys", keys, retired: formerKeys }, ...listing, ...expiry];
    return record.keys.length > 0 ? [{ kind: "revoke" }, ...listing] : listing;
  }

  /** Forgets old removals, at most once a day. */
  #sweep(nowMs: number): void {
    if (Math.abs(nowMs - this.#sweptMs) < DAY_MS) return;
    this.#sweptMs = nowMs;
    for (const [key, { state, timeMs }] of this.journal.entries) {
      if (state === "removed" && nowMs - timeMs > REMOVED_KEPT_MS) this.journal.set(key, undefined);
    }
  }

  #entryOf(id: string): Entry | undefined {
    return this.journal.entries.get(`${this.origin} ${id}`);
  }
}

/** True if a record shows a repair. */
export function isRepaired(record: WorkloadRecord, repair: Repair): boolean {
  switch (repair.kind) {
    case "remove":
      return false;
    case "revoke":
      return record.keys.length === 0;
    case "expire":
      return record.presence === Presence.EXPIRED;
    case "keys":
      return isSame(record.keys, repair.keys);
    case "services":
      return (record.allowedServices?.setUnixMs ?? -1) >= repair.setMs;
  }
}

function journalledList({ patterns, setUnixMs }: ServiceList): JournalledList {
  return { patterns, setMs: Number(setUnixMs) };
}

/** A guest has the presence of its host. */
function stateOf({ presence, host }: WorkloadRecord): Entry["state"] {
  return presence === Presence.EXPIRED && host === "" ? "expired" : "present";
}

/** A node's labels are left out, because they come from its cluster whichever key it has. */
function termsOf({ namespace, labels, subnets, nodeRole }: WorkloadRecord): string {
  const own = nodeRole === NodeRole.NODE ? "node" : Object.entries(labels).sort();
  return hash("sha256", JSON.stringify([namespace, own, subnets]), "base64url").slice(0, 22);
}

function isSame(keys: readonly string[], others: readonly string[]): boolean {
  return keys.length === others.length && keys.every((key, index) => key === others[index]);
}
