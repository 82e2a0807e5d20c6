import {
  type Context,
  type StepClock,
  type StoredRecord,
  type Task,
  yieldToMailbox,
} from "@ringwall/actor";
import { presenceName } from "@ringwall/policy";
import {
  type Names,
  RegistryFollower,
  readWorkload,
  type StatusRow,
  StatusView,
  WorkloadDecoder,
} from "@ringwall/streams";
import {
  AgentState,
  Presence,
  type WorkloadRecord,
  WorkloadSource,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { Subjects } from "./notification.ts";

/** Gateways rewrite hosts' rows every 10 s. An older one is from a gateway that has stopped. */
const PAGE_MAX_AGE_MS = 60_000;
/** An agent that is not in REGISTRY has no lease. It counts as gone after this much silence. */
const UNREGISTERED_SILENCE_MS = 60_000;

/** The part of a workload's delivery state that alerts use. */
export type AgentSummary = Pick<
  WorkloadStatus,
  "workload" | "state" | "reason" | "detail" | "driftCount"
> &
  Pick<StatusRow, "failsToEnforce">;

/** Follows what the registrar (in REGISTRY) and the gateways (in STATUS) have found about hosts. */
export class FleetObserver {
  readonly #offline = new Map<string, string>();
  /** For each registered workload, whether it is neither stale nor expired. */
  readonly #isPresent = new Map<string, boolean>();
  readonly #decoder = new WorkloadDecoder(() => this.#isPresent.size);
  readonly #status = new StatusView();
  /** The workloads that can cause an alert: all hosts, and the guests that are degraded or held. */
  readonly #watched = new Set<string>();
  readonly #moment: () => StepClock;
  readonly #registry: RegistryFollower;
  #isStatusRead = false;

  /** Starts readers that end with `tasks.dropAll()`. */
  constructor(tasks: Context, names: Names, moment: () => StepClock) {
    this.#moment = moment;
    this.#registry = new RegistryFollower(
      { tasks, names },
      {
        apply: (stored, key) => key?.kind === "workload" && this.#applyWorkload(key.id, stored),
        lost: () => {
          this.#offline.clear();
          this.#isPresent.clear();
        },
      },
    );
    this.#registry.start();
    tasks.keepFollowing(
      { stream: "STATUS", from: "last-per-subject" },
      {
        record: (stored) => this.#status.add(stored, moment()),
        caughtUp: () => {
          this.#isStatusRead = true;
        },
        lost: () => {
          this.#isStatusRead = false;
          this.#status.clear();
          this.#watched.clear();
        },
      },
    );
  }

  get isCaughtUp(): boolean {
    return this.#registry.isCaughtUp && this.#isStatusRead;
  }

  /** The hosts whose lease has lapsed. */
  get offline(): Subjects {
    return this.#offline;
  }

  /** Returns the connected hosts, and their guests that are degraded or held. */
  *connectedAgents(): Task<AgentSummary[]> {
    for (let left = this.#status.queued; left > 0; left -= 1) {
      this.#applyPage();
      yield* yieldToMailbox();
    }
    // The rows of a page that was replaced meanwhile are on pages that arrived meanwhile.
    while (this.#status.queued > 0) this.#applyPage();
    return [...this.#watched].flatMap((workload) => {
      const row = this.#status.get(workload);
      if (row === undefined || !this.#isConnected(workload, row)) return [];
      const { state, reason, detail, driftCount, failsToEnforce } = row;
      return { workload, state, reason, detail, driftCount, failsToEnforce };
    });
  }

  /** STATUS keeps the last state of an ended session, so the lease tells whether its agent is gone. */
  #isConnected(workload: string, { host, state, link }: StatusRow): boolean {
    const { monotonicMs } = this.#moment();
    if (monotonicMs - link.writtenMs > PAGE_MAX_AGE_MS) return false;
    if (state === AgentState.OFFLINE || this.#isPresent.get(host) === false) return false;
    return this.#isPresent.get(workload) ?? monotonicMs - link.seenMs <= UNREGISTERED_SILENCE_MS;
  }

  #applyPage(): void {
    for (const workload of this.#status.applyNext()?.former.keys() ?? []) {
      const { host, state } = this.#status.get(workload) ?? {};
      const isWatched = host === "" || state === AgentState.DEGRADED || state === AgentState.HELD;
      if (isWatched) this.#watched.add(workload);
      else this.#watched.delete(workload);
    }
  }

  #applyWorkload(id: string, stored: StoredRecord): void {
    const record = readWorkload(id, stored, this.#decoder);
    if (record === "unreadable") return;
    this.#offline.delete(id);
    if (record === "removed") {
      this.#isPresent.delete(id);
      return;
    }
    const { presence } = record;
    const hasLapsed = presence === Presence.STALE || presence === Presence.EXPIRED;
    this.#isPresent.set(id, !hasLapsed);
    if (hasLapsed && isHost(record)) {
      this.#offline.set(id, `no heartbeat; its lease is ${presenceName(presence)}`);
    }
  }
}

/** Pods and guests have no lease of their own, and a revoked host (no keys) is meant to be silent. */
function isHost({ leased, keys, host, source }: WorkloadRecord): boolean {
  return leased && keys.length > 0 && host === "" && source !== WorkloadSource.KUBERNETES;
}
