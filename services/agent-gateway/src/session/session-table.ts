import { DEPARTED_MS, UNREGISTERED_LIMIT } from "../limits.ts";
import type { Pages } from "../status/pages.ts";
import type { Session } from "./session.ts";

/** Sessions that are looked at in a tenth of an interval each. */
const TURNS = 10;

/**
 * The sessions of this gateway, and the last ones of agents that have departed and were not heard of
 * elsewhere: those stay listed, so that operators see who is missing and which bodies were refused.
 */
export class SessionTable {
  readonly #pages: Pages;
  readonly #ended: (session: Session) => void;
  readonly #listed = new Map<string, Session>();
  /** Workloads of open sessions that the registry has not known since their Hello. */
  readonly #unregistered = new Set<string>();
  #turn = 0;

  /** `ended` hears of every session that is open no more. */
  constructor(pages: Pages, ended: (session: Session) => void) {
    this.#pages = pages;
    this.#ended = ended;
  }

  /** Workloads of all these sessions. */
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

  /** The session of a workload, or its last one if its agent has departed. */
  last(workload: string): Session | undefined {
    return this.#listed.get(workload);
  }

  /** True if a workload that the registry does not know can have a session. */
  hasRoomFor(workload: string): boolean {
    return this.#unregistered.size < UNREGISTERED_LIMIT || this.#unregistered.has(workload);
  }

  /** The registry knows a workload now. */
  registered(workload: string): void {
    this.#unregistered.delete(workload);
  }

  /** Opens a session; whatever was listed of the workload goes. */
  open(session: Session, isRegistered: boolean): void {
    // Replaced in its place: a map from which every entry was taken once has twice the size.
    this.#unlist(this.#listed.get(session.agent.workload));
    this.#listed.set(session.agent.workload, session);
    if (!isRegistered) this.#unregistered.add(session.agent.workload);
    this.#pages.add(session);
  }

  /** The agent has departed; it stays listed. */
  depart(session: Session): void {
    if (session.presence.isOpen) {
      session.presence.end();
      this.#unregistered.delete(session.agent.workload);
      this.#ended(session);
    }
  }

  /** Ends the session of a workload, and lists nothing of it any more. */
  forget(workload: string): void {
    const session = this.#listed.get(workload);
    this.#listed.delete(workload);
    this.#unlist(session);
  }

  #unlist(session: Session | undefined): void {
    if (session === undefined) return;
    this.#pages.remove(session);
    this.depart(session);
  }

  /** The next tenth of the open sessions, in turn. */
  nextTurn(): readonly Session[] {
    this.#turn = (this.#turn + 1) % TURNS;
    return this.sessions.filter(({ shown }) => shown.place % TURNS === this.#turn);
  }

  /** Drops agents that departed a day ago. */
  tidy(nowMs: number): void {
    for (const [workload, { presence }] of this.#listed) {
      if (!presence.isOpen && nowMs - presence.seenMs > DEPARTED_MS) this.forget(workload);
    }
  }
}
