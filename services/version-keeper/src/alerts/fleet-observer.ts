import { type Context, type StoredRecord, type Task, yieldToMailbox } from "@ringwall/actor";
import { presenceName } from "@ringwall/policy";
import { type Names, RegistryFollower, readStatusPage, readWorkload } from "@ringwall/streams";
import {
  AgentState,
  decodeReason,
  Presence,
  type WorkloadRecord,
  WorkloadSource,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { Subjects } from "./notification.ts";

/** Gateways rewrite their pages every 10 s. An older page is from a gateway that has stopped. */
const PAGE_MAX_AGE_MS = 60_000;
/** An agent that is not in REGISTRY has no lease. It counts as gone after this much silence. */
const UNREGISTERED_SILENCE_MS = 60_000;

/** The part of a workload's delivery state that alerts use. */
export type AgentSummary = Pick<
  WorkloadStatus,
  "workload" | "host" | "session" | "state" | "reason" | "detail" | "driftCount" | "seenUnixMs"
>;

/** Follows what the registrar (in REGISTRY) and the gateways (in STATUS) have found about hosts. */
export class FleetObserver {
  readonly #offline = new Map<string, string>();
  /** For each registered workload, whether it is neither stale nor expired. */
  readonly #isPresent = new Map<string, boolean>();
  /** Pages are decoded on demand, because a rollout rewrites them often. */
  readonly #undecoded = new Map<string, StoredRecord>();
  readonly #pages = new Map<string, { storedMs: number; agents: readonly AgentSummary[] }>();
  readonly #registry: RegistryFollower;
  #isStatusRead = false;

  /** Starts readers that end with `tasks.dropAll()`. */
  constructor(tasks: Context, names: Names) {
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
        record: (stored) => this.#undecoded.set(stored.subject, stored),
        caughtUp: () => {
          this.#isStatusRead = true;
        },
        lost: () => {
          this.#isStatusRead = false;
          this.#undecoded.clear();
          this.#pages.clear();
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

  /** Returns the state of each workload whose agent is connected. The latest session wins. */
  *connectedAgents(wallMs: number): Task<AgentSummary[]> {
    for (const subject of [...this.#undecoded.keys()]) {
      this.#decodePage(subject);
      yield* yieldToMailbox();
    }
    const latest = new Map<string, AgentSummary>();
    for (const [subject, { storedMs, agents }] of this.#pages) {
      if (wallMs - storedMs > PAGE_MAX_AGE_MS) {
        this.#pages.delete(subject);
        continue;
      }
      for (const agent of agents) {
        const other = latest.get(agent.workload);
        if (other === undefined || agent.session >= other.session)
          latest.set(agent.workload, agent);
      }
    }
    return [...latest.values()].filter((agent) => this.#isConnected(agent, wallMs));
  }

  /** STATUS keeps the last state of an ended session, so the lease tells whether its agent is gone. */
  #isConnected({ workload, host, state, seenUnixMs }: AgentSummary, wallMs: number): boolean {
    if (state === AgentState.OFFLINE || this.#isPresent.get(host) === false) return false;
    return this.#isPresent.get(workload) ?? wallMs - Number(seenUnixMs) <= UNREGISTERED_SILENCE_MS;
  }

  #decodePage(subject: string): void {
    const stored = this.#undecoded.get(subject);
    if (stored === undefined) return;
    this.#undecoded.delete(subject);
    const agents = (readStatusPage(stored)?.workloads ?? []).map(
      ({ workload, host, session, state, reason, detail, driftCount, seenUnixMs }) => ({
        workload,
        host,
        session,
        state,
        reason: decodeReason({ reason, detail }).reason,
        detail,
        driftCount,
        seenUnixMs,
      }),
    );
    this.#pages.set(subject, { storedMs: stored.timeUnixMs, agents });
  }

  #applyWorkload(id: string, stored: StoredRecord): void {
    const record = readWorkload(id, stored);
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
