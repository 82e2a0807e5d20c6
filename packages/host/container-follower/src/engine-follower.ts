import { existsSync, realpathSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { Backoff, messageOf, systemCode } from "@ringwall/basics";
import { ActivationGuard } from "./activation-guard.ts";
import { EngineConnection } from "./engine-connection.ts";
import type { ImageMemory } from "./image-memory.ts";
import { Inspector } from "./inspect.ts";
import { Lister, type Listing } from "./lister.ts";

/** How an engine's last listing relates to what the engine runs now. */
export type EngineState =
  /** The socket has never existed. */
  | { readonly is: "absent" }
  /** The socket is a link to one that another follower has. */
  | { readonly is: "alias" }
  /** The first listing is on its way, and nothing may be written until it arrives or is late. */
  | { readonly is: "listing" }
  /** The listing follows the events. It is late while the engine leaves a request unanswered for long. */
  | { readonly is: "current"; readonly isLate: boolean }
  | { readonly is: "outdated"; readonly problem: string };

export const SLOW = "the engine is slow to list its containers";

/** A request that takes longer is reported as a problem. */
const LATE_MS = 5_000;
/** The least time between two surveys, each of which makes the engine read all its containers. */
const SURVEY_PAUSE_MS = 1_000;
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
  /** The last one with a whole listing. It stays while the engine is away, because containers can outlive that. */
  #lister: Lister | undefined;
  readonly #images: ImageMemory;
  readonly #otherSockets: readonly string[];
  readonly #onChange: () => void;
  readonly #guard: ActivationGuard;
  #wake: PromiseWithResolvers<void> = Promise.withResolvers();
  #late: NodeJS.Timeout | undefined;

  constructor(
    socket: string,
    otherSockets: readonly string[],
    images: ImageMemory,
    onChange: () => void,
  ) {
    this.#images = images;
    this.socket = socket;
    this.#otherSockets = otherSockets;
    this.#onChange = onChange;
    this.#guard = new ActivationGuard(socket);
  }

  get listing(): Listing {
    return this.#lister?.listing() ?? { containers: [], ended: [], networks: [] };
  }

  /** Asks the engine what is on the networks that builds can use. It names none if it does not answer. */
  async census(): Promise<Omit<Listing, "ended">> {
    const lister = this.state.is === "current" ? this.#lister : undefined;
    return (await lister?.census().catch(() => undefined)) ?? { containers: [], networks: [] };
  }

  /** Surveys the engine without an event, which finds lost events and an engine that hangs. */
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

  /** Follows the events, and rejects when the connection ends. */
  async #followConnection(stop: AbortSignal): Promise<never> {
    using connection = new EngineConnection(this.socket, () => this.#guard.check(), stop);
    const inspector = new Inspector(connection, await connection.identify(), this.#images);
    const overdue = new Set<Promise<void>>();
    const changed = (): void => {
      if (this.#lister === lister && this.state.is === "current")
        this.#setState({ is: "current", isLate: overdue.size > 0 });
    };
    const watch = async (work: Promise<void>): Promise<void> => {
      const timer = setTimeout(() => {
        overdue.add(work);
        changed();
      }, LATE_MS);
      await work.catch((error: unknown) => connection.fail(error));
      clearTimeout(timer);
      if (overdue.delete(work)) changed();
    };
    const lister = new Lister(inspector, { changed, began: (work) => void watch(work) });
    const ended = new AbortController();
    await connection.subscribe(
      (event) => {
        if (IRRELEVANT.test(event.Action ?? "")) return;
        lister.take(event);
        this.verify();
      },
      () => {
        ended.abort();
        this.verify();
      },
    );
    setTimeout(() => this.verify(), SUBSCRIBED_MS).unref();
    for (;;) {
      this.#wake = Promise.withResolvers();
      await watch(lister.survey());
      connection.throwIfEnded();
      this.#lister = lister;
      this.#setState({ is: "current", isLate: overdue.size > 0 });
      await delay(SURVEY_PAUSE_MS, undefined, { signal: ended.signal }).catch(() => undefined);
      await this.#wake.promise;
      connection.throwIfEnded();
    }
  }

  #awaitListing(): void {
    clearTimeout(this.#late);
    this.state = { is: "listing" };
    this.#late = setTimeout(() => this.#setState({ is: "outdated", problem: SLOW }), LATE_MS);
  }

  #setState(state: EngineState): void {
    clearTimeout(this.#late);
    const isIdle = state.is === this.state.is && (state.is === "absent" || state.is === "alias");
    this.state = state;
    if (!isIdle) this.#onChange();
  }
}
