import { OFFLINE_RETENTION_MS, UNREGISTERED_LIMIT } from "../limits.ts";
import type { StatusWriter } from "../status/status-writer.ts";
import type { Session } from "./session.ts";

/** Number of groups that the liveness sweep splits the sessions into, per heartbeat interval. */
export const SWEEP_GROUPS = 10;

/** Callbacks for the end of a session. */
interface SessionEvents {
  readonly ended: (session: Session) => void;
  /** Called after `ended`, when the session leaves STATUS. */
  readonly unlisted: (session: Session) => void;
}

/**
 * This gateway's sessions, by workload. An offline agent's last session stays listed until the
 * agent connects elsewhere, so operators can see which agents are missing and which bodies they
 * refused.
 */
export class SessionTable {
  readonly #pages: StatusWriter;
  readonly #events: SessionEvents;
  readonly #listed = new Map<string, Session>();
  /** Workloads with an open session that have been unregistered since their Hello. */
  readonly #unregistered = new Set<string>();
  #sweepGroup = 0;

  constructor(pages: StatusWriter, events: SessionEvents) {
    this.#pages = pages;
    this.#events = events;
  }

  /** The workloads of all listed sessions, open or ended. */
  get workloads(): Iterable<string> {
    return this.#listed.keys();
  }

  /** Open sessions. */
  get sessions(): readonly Session[] {
    return [...this.#listed.values()].filter(({ presence }) => presence.isOpen);
  }

  /** The open session of a workload. */
  get(workload: string): Session | undefined {
    const session = this.#listed.get(workload);
    return session?.presence.isOpen === true ? session : undefined;
  }

  /** Returns the workload's open session, or its last one if the agent is offline. */
  last(workload: string): Session | undefined {
    return this.#listed.get(workload);
  }

  /** True if an unregistered workload can open a session without exceeding `UNREGISTERED_LIMIT`. */
  hasRoomFor(workload: string): boolean {
    return this.#unregistered.size < UNREGISTERED_LIMIT || this.#unregistered.has(workload);
  }

  /** Stops counting a workload against the limit for unregistered workloads. */
  markRegistered(workload: string): void {
    this.#unregistered.delete(workload);
  }

  /** Adds an open session, replacing the workload's previous one. */
  open(session: Session, isRegistered: boolean): void {
    // Overwrite instead of deleting: a Map whose entries were each deleted and re-added uses twice
    // the memory.
    this.#unlist(this.#listed.get(session.agent.workload));
    this.#listed.set(session.agent.workload, session);
    if (!isRegistered) this.#unregistered.add(session.agent.workload);
    this.#pages.add(session);
  }

  /** Ends a session but keeps it listed. */
  markOffline(session: Session): void {
    if (session.presence.isOpen) {
      session.presence.end();
      this.#unregistered.delete(session.agent.workload);
      this.#events.ended(session);
    }
  }

  /** Ends a workload's session and removes it from the table and from STATUS. */
  forget(workload: string): void {
    const session = this.#listed.get(workload);
    this.#listed.delete(workload);
    this.#unlist(session);
  }

  #unlist(session: Session | undefined): void {
    if (session === undefined) return;
    this.#pages.remove(session);
    this.markOffline(session);
    this.#events.unlisted(session);
  }

  /** Returns the next tenth of the open sessions, round-robin. */
  nextSweepGroup(): readonly Session[] {
    this.#sweepGroup = (this.#sweepGroup + 1) % SWEEP_GROUPS;
    return this.sessions.filter(({ status }) => status.place % SWEEP_GROUPS === this.#sweepGroup);
  }

  /** Removes ended sessions whose agents have been silent for longer than `OFFLINE_RETENTION_MS`. */
  pruneOffline(nowMs: number): void {
    for (const [workload, { presence }] of this.#listed) {
      if (!presence.isOpen && nowMs - presence.seenMs > OFFLINE_RETENTION_MS) this.forget(workload);
    }
  }
}
