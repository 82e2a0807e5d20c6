import { randomBytes } from "node:crypto";
import { setMaxListeners } from "node:events";
import type { ConsoleRole } from "./roles.ts";

/** A signed-in user. */
export interface User {
  /** The provider's stable id for the user. */
  readonly subject: string;
  /** For display only. */
  readonly name: string;
  readonly role: ConsoleRole;
}

/** One browser's session. */
export interface UserSession extends User {
  /** Aborted when the session expires, is evicted or is signed out. */
  readonly ended: AbortSignal;
}

interface Entry {
  readonly session: UserSession;
  /** The id that the browser had before. */
  readonly replaces: string | undefined;
  readonly expiresMs: number;
  readonly timer: NodeJS.Timeout;
  readonly ending: AbortController;
}

export const MAX_SESSIONS = 10_000;
export const MAX_SESSIONS_PER_USER = 16;

/** The sessions, in memory. Their lifetime is fixed, so group changes apply within that time. */
export class Sessions {
  readonly #lifetimeMs: number;
  /** By id, oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #idsBySubject = new Map<string, Set<string>>();

  constructor(lifetimeMs: number) {
    this.#lifetimeMs = lifetimeMs;
  }

  /**
   * Starts a session in place of the one with the id `replaces`, and returns its secret id. Tabs that
   * replace the same id get one session, so that a sign-out ends it in all. At a limit, the oldest
   * session ends.
   */
  start(user: User, replaces?: string): string {
    this.end(replaces);
    const own = this.#idsBySubject.get(user.subject) ?? new Set<string>();
    for (const id of replaces === undefined ? [] : own) {
      if (this.#entries.get(id)?.replaces !== replaces) continue;
      if (this.find(id)?.role === user.role) return id;
      this.end(id);
    }
    if (own.size >= MAX_SESSIONS_PER_USER) this.end(own.keys().next().value);
    if (this.#entries.size >= MAX_SESSIONS) this.end(this.#entries.keys().next().value);
    const id = randomBytes(32).toString("base64url");
    const ending = new AbortController();
    // Each open tab listens, and tabs have their own limit.
    setMaxListeners(0, ending.signal);
    this.#entries.set(id, {
      session: { ...user, ended: ending.signal },
      replaces,
      expiresMs: Date.now() + this.#lifetimeMs,
      timer: setTimeout(() => this.end(id), this.#lifetimeMs).unref(),
      ending,
    });
    this.#idsBySubject.set(user.subject, own.add(id));
    return id;
  }

  /** Returns the session with this id, unless it has ended. */
  find(id = ""): UserSession | undefined {
    // Timers do not count the time for which a machine is suspended.
    if (Date.now() >= (this.#entries.get(id)?.expiresMs ?? 0)) this.end(id);
    return this.#entries.get(id)?.session;
  }

  /** Ends a session, which closes its sockets. Ignores an unknown id. */
  end(id = ""): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    this.#entries.delete(id);
    const own = this.#idsBySubject.get(entry.session.subject);
    own?.delete(id);
    if (own?.size === 0) this.#idsBySubject.delete(entry.session.subject);
    clearTimeout(entry.timer);
    entry.ending.abort();
  }
}
