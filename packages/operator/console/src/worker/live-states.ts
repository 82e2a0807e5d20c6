import { listStatus, NOT_SYNCED, type Operator } from "@ringwall/client";
import { AgentState, type WorkloadStatus } from "@ringwall/wire";
import type { CachedValue } from "./cached-value.ts";

export type States = ReadonlyMap<string, WorkloadStatus>;

/** Maximum ids per request. Further changed workloads go into the next request. */
const MAX_IDS_PER_REQUEST = 500;
/** Window for batching version and acknowledgement events. */
const BATCH_MS = 60;
const POLL_INTERVAL_MS = 2_000;
/** Polls between two full reads. An agent can restart with other settings between two polls. */
const POLLS_PER_FULL_READ = 30;

/**
 * Keeps agent states current. A workload is re-read when it gets or acknowledges a version. Agents
 * that are not SYNCED are also polled, because no event reports that an agent went silent.
 */
export class StateReader {
  readonly #operator: Operator;
  readonly #cache: CachedValue<States>;
  readonly #signal: AbortSignal;
  readonly #dirty = new Set<string>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** State of the full read. It is reset to `unread` whenever events may have been missed. */
  #fullRead: "unread" | "being-read" | "read" = "unread";
  #polls = 0;

  constructor(operator: Operator, fact: CachedValue<States>, signal: AbortSignal) {
    this.#operator = operator;
    this.#cache = fact;
    this.#signal = signal;
  }

  /** Polls all agents, or only those not SYNCED. Returns the next delay in milliseconds. */
  async read(): Promise<number> {
    const known = this.#cache.value;
    this.#polls += 1;
    if (known === undefined || this.#fullRead !== "read" || this.#polls > POLLS_PER_FULL_READ) {
      this.#polls = 0;
      this.#fullRead = "being-read";
      this.#cache.set(byWorkload(await listStatus(this.#operator)));
      if (this.#fullRead === "being-read") this.#fullRead = "read";
      return POLL_INTERVAL_MS;
    }
    const others = byWorkload(await listStatus(this.#operator, [], NOT_SYNCED));
    const hasChanged = [...others].some(([id, status]) => !isSame(status, known.get(id)));
    for (const [id, { state }] of known) {
      if (state !== AgentState.SYNCED && !others.has(id)) this.#markDirty(id);
    }
    if (hasChanged || this.#cache.problem !== undefined) {
      this.#cache.set(new Map([...(this.#cache.value ?? known), ...others]));
    }
    return POLL_INTERVAL_MS;
  }

  /** Watches version and acknowledgement events. Throws OperatorError if the role may not. */
  async follow(): Promise<void> {
    const frames = this.#operator.follow("version.watch", (inbox) => ({ inbox }), this.#signal);
    try {
      for await (const { seq, body } of frames) {
        if (seq === 1n) this.#fullRead = "unread";
        if (body.case !== "versions") continue;
        for (const { workload } of body.value.events) this.#markDirty(workload);
      }
    } finally {
      this.#fullRead = "unread";
    }
  }

  #markDirty(workload: string): void {
    this.#dirty.add(workload);
    this.#timer ??= setTimeout(() => void this.#readDirty(), BATCH_MS);
  }

  async #readDirty(): Promise<void> {
    // Wait for any full read in progress: its result may be older and would overwrite ours.
    if (this.#fullRead === "read")
      await this.#readSome([...this.#dirty].slice(0, MAX_IDS_PER_REQUEST));
    this.#timer =
      this.#dirty.size === 0 ? undefined : setTimeout(() => void this.#readDirty(), BATCH_MS);
  }

  async #readSome(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.#dirty.delete(id);
    try {
      const read = await listStatus(this.#operator, ids);
      const states = new Map(this.#cache.value);
      for (const id of ids) states.delete(id);
      for (const status of read) states.set(status.workload, status);
      this.#cache.set(states);
    } catch (error) {
      this.#fullRead = "unread";
      this.#cache.fail(error);
    }
  }
}

function byWorkload(statuses: readonly WorkloadStatus[]): Map<string, WorkloadStatus> {
  return new Map(statuses.map((status) => [status.workload, status]));
}

function isSame(one: WorkloadStatus, other: WorkloadStatus | undefined): boolean {
  return (
    one.state === other?.state &&
    one.detail === other.detail &&
    one.absence === other.absence &&
    one.mode === other.mode &&
    one.agentVersion === other.agentVersion &&
    JSON.stringify(one.facts) === JSON.stringify(other.facts) &&
    one.headVersion === other.headVersion &&
    one.ackedVersion === other.ackedVersion
  );
}
