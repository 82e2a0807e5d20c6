import { fromBinary } from "@bufbuild/protobuf";
import type { AppendEffect, StoredRecord } from "@ringwall/actor";
import type { WorkloadSpec } from "@ringwall/policy";
import { HEADER, isLaterCommit, type Names } from "@ringwall/streams";
import {
  type CommitPlace,
  Presence,
  Silence,
  type WorkloadRecord,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { MARKER_LIFE_MS } from "../schedule/markers.ts";
import { Violation } from "./violation.ts";

interface Change {
  readonly sequence: number;
  readonly id: string;
  readonly record: WorkloadRecord | undefined;
  readonly spec: WorkloadSpec | undefined;
}

/** The registry at one revision. */
export interface RegistryState {
  /** Cache key made from all render inputs: states with equal keys render equal bodies. */
  readonly content: string;
  readonly workloads: ReadonlyMap<string, WorkloadSpec>;
  /** For each workload, the commit at which its `enforced` mark was set. */
  readonly marks: ReadonlyMap<string, CommitPlace | undefined>;
  /** For each workload, the UID of its pod. Empty for other workloads. */
  readonly instances: ReadonlyMap<string, string | undefined>;
}

/** One incarnation of the stream, between wipes or restores. */
interface Life {
  /**
   * Lowest revision whose state is known. A restored stream holds only the last value of each key.
   */
  readonly floor: number;
  readonly changes: Change[];
  readonly states: Map<number, RegistryState>;
}

/** Reference model of REGISTRY: every state it ever had, by revision. */
export class RegistryOracle {
  readonly #head: string;
  readonly #lives: Life[] = [{ floor: 0, changes: [], states: new Map() }];
  readonly #current = new Map<string, WorkloadRecord>();
  readonly #ever = new Map<string, Map<string, WorkloadSpec>>();
  /** Expected last sequence (fence) of each write, by write id. */
  readonly #fences = new Map<string, number>();
  /** Last sequence of each partition, by key prefix. */
  readonly #last = new Map<string, number>();
  /** When each partition's last record expires, if it is a removal marker. */
  readonly #expiresMs = new Map<string, number>();
  /** For each partition with an incomplete atomic batch, the sequence that precedes the batch. */
  readonly #behind = new Map<string, number>();
  /**
   * The commit that last enforced each workload in this incarnation, including removed workloads.
   */
  readonly #enforced = new Map<string, CommitPlace | undefined>();
  #history: Change[] = [];
  #formsEver = 0;
  #regressedMs = Number.NEGATIVE_INFINITY;
  /** Length of the history when the stream was last wiped or rolled back. */
  #regressedAt = 0;

  constructor(names: Names) {
    this.#head = names.registryAll.slice(0, -1);
  }

  /** The current record of each workload. */
  get current(): ReadonlyMap<string, WorkloadRecord> {
    return this.#current;
  }

  /** Number of changes over all incarnations. Pass it to `since` as a position. */
  get place(): number {
    return this.#history.length;
  }

  /**
   * Returns a workload's record at position `place`, followed by all its later records. Undefined
   * means that the workload was removed. Records that the stream lost in the last `graceMs` are
   * included, because readers cannot know of the loss yet.
   */
  since(id: string, place: number, nowMs: number, graceMs: number): (WorkloadRecord | undefined)[] {
    const isFresh = nowMs - this.#regressedMs <= graceMs;
    const from = isFresh ? Math.min(place, this.#regressedAt) : place;
    const before = this.#history.slice(0, from).findLast((change) => change.id === id);
    const after = this.#history.slice(from).filter((change) => change.id === id);
    return [before?.record, ...after.map(({ record }) => record)];
  }

  /** Number of workload variants (distinct labels and addresses) ever stored. */
  get formsEver(): number {
    return this.#formsEver;
  }

  /** Returns every variant (distinct labels and addresses) that any workload ever had. */
  ever(): readonly WorkloadSpec[] {
    return [...this.#ever.values()].flatMap((specs) => [...specs.values()]);
  }

  /**
   * Returns the states at a revision, one for each incarnation of the stream that may have had it.
   */
  statesAt(revision: number): readonly RegistryState[] {
    return this.#lives.flatMap((life) =>
      revision >= life.floor ? [this.#stateOf(life, revision)] : [],
    );
  }

  take(record: StoredRecord): void {
    // The keys of the snapshot expire, and any fence that they fail only costs a snapshot.
    if (record.subject.startsWith(`${this.#head}s.`)) return;
    this.#checkFence(record);
    const change = this.#read(record);
    if (change === undefined) return;
    this.#lives.at(-1)?.changes.push(change);
    this.#checkMark(change);
    this.#note(change);
  }

  /**
   * Starts a new incarnation from the remaining records after REGISTRY was recreated or rolled
   * back.
   */
  regressed(records: Iterable<StoredRecord>, lastSequence: number, nowMs: number): void {
    this.#regressedMs = nowMs;
    this.#regressedAt = this.#history.length;
    this.#last.clear();
    this.#behind.clear();
    this.#enforced.clear();
    const stored = [...records];
    for (const { subject, sequence } of stored) this.#last.set(partitionOfKey(subject), sequence);
    const changes = stored.flatMap((record) => this.#read(record) ?? []);
    this.#lives.push({ floor: lastSequence, changes, states: new Map() });
    for (const id of [...this.#current.keys()]) {
      this.#note({ sequence: 0, id, record: undefined, spec: undefined });
    }
    for (const change of changes) {
      this.#checkMark(change);
      this.#note(change);
    }
  }

  /** Records the fence of a write that a registrar requests. */
  wanted({ write = "", expect }: AppendEffect): void {
    this.#fences.set(write, expect?.sequence ?? -1);
  }

  /**
   * Checks that a write's fence is the partition's last sequence, which means that the writer
   * validated it against the whole partition. In an atomic batch, only the last record carries the
   * write id.
   */
  #checkFence({ subject, sequence, headers, timeUnixMs }: StoredRecord): void {
    const partition = partitionOfKey(subject);
    const last = this.#behind.get(partition) ?? this.#last.get(partition) ?? 0;
    this.#last.set(partition, sequence);
    const hasExpired = timeUnixMs >= (this.#expiresMs.get(partition) ?? Number.POSITIVE_INFINITY);
    if (headers[HEADER.ttl] === undefined) this.#expiresMs.delete(partition);
    else this.#expiresMs.set(partition, timeUnixMs + MARKER_LIFE_MS);
    const write = headers[HEADER.write];
    if (write === undefined) {
      this.#behind.set(partition, last);
      return;
    }
    this.#behind.delete(partition);
    const fence = this.#fences.get(write);
    // The expiry of a marker moves the end of its partition backwards.
    if (fence !== last && !hasExpired) {
      throw new Violation(
        "I10",
        `${write} wrote REGISTRY ${sequence} behind ${fence}, not ${last}`,
      );
    }
  }

  /**
   * Checks that a workload stays enforced until a later commit weakens it, even across a removal.
   */
  #checkMark({ id, record }: Change): void {
    if (record?.enforced === true) {
      this.#enforced.set(id, record.enforcedAt);
    } else if (record !== undefined && this.#enforced.has(id)) {
      if (!isLaterCommit(record.enforcedAt, this.#enforced.get(id))) {
        throw new Violation("I11", `${id} was enforced, and its record has forgotten it`);
      }
      this.#enforced.delete(id);
    }
  }

  #note(change: Change): void {
    this.#history.push(change);
    if (change.record === undefined || change.spec === undefined) {
      this.#current.delete(change.id);
      return;
    }
    this.#current.set(change.id, change.record);
    const { labels, addresses } = change.spec;
    const form = JSON.stringify([labels, addresses]);
    const forms = this.#ever.get(change.id) ?? new Map<string, WorkloadSpec>();
    this.#formsEver += forms.has(form) ? 0 : 1;
    this.#ever.set(change.id, forms.set(form, change.spec));
  }

  #read(record: StoredRecord): Change | undefined {
    const [, , id = ""] = record.subject.slice(this.#head.length).split(".");
    if (id === "" || id === "OWNER") return undefined;
    const { sequence, headers } = record;
    if (headers[HEADER.kvOperation] !== undefined || record.payload.length === 0) {
      return { sequence, id, record: undefined, spec: undefined };
    }
    const workload = fromBinary(WorkloadRecordSchema, record.payload);
    return { sequence, id, record: workload, spec: specOf(workload) };
  }

  #stateOf(life: Life, revision: number): RegistryState {
    const upTo = life.changes.findLastIndex(({ sequence }) => sequence <= revision) + 1;
    const known = life.states.get(upTo);
    if (known !== undefined) return known;
    const workloads = new Map<string, WorkloadSpec>();
    const marks = new Map<string, CommitPlace | undefined>();
    const instances = new Map<string, string | undefined>();
    for (const { id, spec, record } of life.changes.slice(0, upTo)) {
      marks.set(id, record?.enforcedAt);
      instances.set(id, record?.instance);
      if (spec === undefined) {
        workloads.delete(id);
      } else {
        workloads.set(id, spec);
      }
    }
    const named = [...workloads.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    const places = named.map(({ id }) => {
      const { generation, configSequence } = marks.get(id) ?? {};
      return `${generation} ${configSequence}`;
    });
    const state = { content: JSON.stringify([named, places]), workloads, marks, instances };
    life.states.set(upTo, state);
    return state;
  }
}

const PRESENCES: Readonly<Record<Presence, WorkloadSpec["presence"]>> = {
  [Presence.UNSPECIFIED]: "live",
  [Presence.LIVE]: "live",
  [Presence.STALE]: "stale",
  [Presence.DRAINING]: "draining",
  [Presence.EXPIRED]: "expired",
};

/** Converts a stored workload record to render input. */
export function specOf(record: WorkloadRecord): WorkloadSpec {
  const { id, labels, addresses, rows, outbounds, presence, enforced } = record;
  const { keys, draining, silence, check, host } = record;
  return {
    id,
    labels,
    addresses,
    rows: rows.map(({ check: _, ...row }) => row),
    outbounds,
    presence: PRESENCES[presence] ?? "live",
    enforced,
    ...(presence === Presence.EXPIRED && keys.length > 0 && !draining && { mayReturn: true }),
    ...(presence === Presence.EXPIRED && (keys.length > 0 || host !== "") && { isLapsed: true }),
    ...(host !== "" && { host }),
    ...(silence === Silence.STOPPED && { silence: "stopped" }),
    ...(silence === Silence.SILENT && { silence: "silent" }),
    ...(check && { passing: check.passing }),
  };
}

function partitionOfKey(subject: string): string {
  return subject.slice(0, subject.lastIndexOf("."));
}
