import { existsSync, realpathSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { Backoff, type Deferred, deferred, messageOf, systemCode } from "@ringwall/basics";
import { ActivationGuard } from "./activation-guard.ts";
import type { EngineEvent } from "./engine-api.ts";
import { EngineConnection } from "./engine-connection.ts";
import { Lister, type Listing } from "./lister.ts";

/** How an engine's last listing relates to what the engine runs now. */
export type EngineState =
  /** The socket has never existed. */
  | { readonly is: "absent" }
  /** The socket is a link to one that another follower has. */
  | { readonly is: "alias" }
  /** A newer listing is on its way, and nothing may be written until it arrives or is late. */
  | { readonly is: "listing" }
  /** No event has arrived since the listing began. */
  | { readonly is: "current" }
  | { readonly is: "outdated"; readonly problem: string };

/** A listing that takes longer is reported as a problem. */
const LATE_MS = 3_000;
/** Both engines answer a request for events before they subscribe, so the first event can be lost. */
const SUBSCRIBED_MS = 1_000;
const FIRST_RETRY_MS = 100;
const MAX_RETRY_MS = 1_000;
const MAX_ABSENT_RETRY_MS = 5_000;

/** Events that change nothing in a listing. Health checks cause some of them every few seconds. */
const IRRELEVANT =
  /^(exec|health_status|attach|detach|resize|top|copy|archive-path|extract-to-dir|export|commit|mount|unmount|sync)/;

const SOCKET_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: "the engine is not running",
  ECONNREFUSED: "the engine is not running",
  ECONNRESET: "the engine closed the connection",
  EPIPE: "the engine closed the connection",
  EACCES: "permission denied; run the follower as root",
};

/** Keeps the listing of one engine current, through its restarts. */
export class EngineFollower {
  readonly socket: string;
  state: EngineState = { is: "listing" };
  /** The latest listing. It stays while the engine is unreachable, because containers can outlive it. */
  listing: Listing = { containers: [], networks: [] };
  readonly #otherSockets: readonly string[];
  readonly #onChange: () => void;
  readonly #guard: ActivationGuard;
  /** The ids that events have named since the latest listing began; undefined without an event. */
  #changed: Set<string> | undefined;
  #wake: Deferred<void> = deferred();
  #late: NodeJS.Timeout | undefined;

  constructor(socket: string, otherSockets: readonly string[], onChange: () => void) {
    this.socket = socket;
    this.#otherSockets = otherSockets;
    this.#onChange = onChange;
    this.#guard = new ActivationGuard(socket);
  }

  /** Lists again without an event, which finds lost events and an engine that hangs. */
  verify(): void {
    this.#wake.resolve();
  }

  /** Follows the engine until `stop`. */
  async run(stop: AbortSignal): Promise<void> {
    const retry = new Backoff(FIRST_RETRY_MS, MAX_ABSENT_RETRY_MS);
    let wasFound = false;
    this.#awaitListing();
    while (!stop.aborted) {
      if (!wasFound && !existsSync(this.socket)) this.#setState({ is: "absent" });
      else if (!wasFound && this.#isAlias()) this.#setState({ is: "alias" });
      else {
        if (!wasFound) this.#awaitListing();
        wasFound = true;
        const error = await this.#followConnection(stop).catch((thrown: unknown) => thrown);
        if (stop.aborted) break;
        if (this.state.is !== "outdated") retry.reset();
        const problem = SOCKET_ERRORS[systemCode(error) ?? ""] ?? messageOf(error);
        this.#setState({ is: "outdated", problem });
      }
      const delayMs = Math.min(retry.nextMs(), wasFound ? MAX_RETRY_MS : MAX_ABSENT_RETRY_MS);
      await delay(delayMs, undefined, { signal: stop }).catch(() => undefined);
    }
    clearTimeout(this.#late);
  }

  /** The package podman-docker links Docker's socket to Podman's. */
  #isAlias(): boolean {
    const resolve = (path: string): string => (existsSync(path) ? realpathSync(path) : path);
    return this.#otherSockets.some((other) => resolve(other) === resolve(this.socket));
  }

  /** Lists after each event, and rejects when the connection ends. */
  async #followConnection(stop: AbortSignal): Promise<never> {
    using connection = new EngineConnection(this.socket, () => this.#guard.check(), stop);
    const lister = new Lister(connection, await connection.identify());
    await connection.subscribe(
      (event) => this.#onEvent(event),
      () => this.verify(),
    );
    setTimeout(() => this.verify(), SUBSCRIBED_MS).unref();
    for (;;) {
      this.#wake = deferred();
      const listing = await lister.list(this.#takeChanged());
      connection.throwIfEnded();
      this.listing = listing;
      if (this.#changed === undefined) this.#setState({ is: "current" });
      // Under a steady stream of events, a list that says that it is late is better than none.
      else this.#onChange();
      await this.#wake.promise;
      connection.throwIfEnded();
    }
  }

  #takeChanged(): ReadonlySet<string> {
    const changed = this.#changed ?? new Set();
    this.#changed = undefined;
    return changed;
  }

  #onEvent({ Action = "", Actor }: EngineEvent): void {
    if (IRRELEVANT.test(Action)) return;
    this.#changed ??= new Set();
    for (const id of [Actor?.ID, Actor?.Attributes?.container]) if (id) this.#changed.add(id);
    if (this.state.is === "current") this.#awaitListing();
    this.#wake.resolve();
  }

  #awaitListing(): void {
    clearTimeout(this.#late);
    this.state = { is: "listing" };
    const problem = "the engine is slow to list its containers";
    this.#late = setTimeout(() => this.#setState({ is: "outdated", problem }), LATE_MS);
  }

  #setState(state: EngineState): void {
    clearTimeout(this.#late);
    const isIdle = state.is === this.state.is && (state.is === "absent" || state.is === "alias");
    this.state = state;
    if (!isIdle) this.#onChange();
  }
}
