import { Agent, type IncomingMessage, request } from "node:http";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import type { EngineEvent, EngineKind } from "./engine-api.ts";

const ANSWER_MS = 30_000;
const NOT_FOUND = 404;
const SERVER_ERROR = 500;
const RETRIES = 4;
const RETRY_MS = 50;
const MAX_QUOTED = 200;
const OLDEST_PODMAN = 4;
const EVENTS = `/events?filters=${encodeURIComponent('{"type":["container","network"]}')}`;

/** Reads from an engine's socket, until the first failure. It sends only GET requests. */
export class EngineConnection implements Disposable {
  readonly #agent = new Agent({ keepAlive: true });
  readonly #stop: AbortSignal;
  readonly #onStop = (): void => this.#end(new Error("the follower has stopped"));
  #onEnd: () => void = () => undefined;
  #ended: Error | undefined;

  /** `beforeConnect` runs before each new connection to the socket, and rejects to forbid it. */
  constructor(socket: string, beforeConnect: () => Promise<void>, stop: AbortSignal) {
    this.#stop = stop;
    stop.addEventListener("abort", this.#onStop);
    this.#agent.createConnection = (_options, created) => {
      // Node passes no stream with an error, although its types ask for one.
      const fail = created as (error: unknown) => void;
      beforeConnect()
        .then(() => this.throwIfEnded())
        .then(() => created?.(null, connect(socket)), fail);
      return undefined;
    };
  }

  /** Asks which engine this is. */
  async identify(): Promise<EngineKind> {
    const response = await this.#send("/_ping");
    await text(response);
    const { "libpod-api-version": podman, "api-version": docker } = response.headers;
    if (podman !== undefined) {
      if (Number.parseInt(String(podman), 10) >= OLDEST_PODMAN) return { name: "podman" };
      throw new Error(`Podman ${podman} is too old; Ringwall needs ${OLDEST_PODMAN}.0 or newer`);
    }
    if (docker === undefined) throw new Error("neither Docker nor Podman answers on this socket");
    return { name: "docker", apiMinor: Number(String(docker).split(".")[1]) };
  }

  /** Returns a resource, or undefined if the engine does not have it. */
  async find<T>(path: string, attempt = 0): Promise<T | undefined> {
    const response = await this.#send(path);
    const body = await text(response);
    if (response.statusCode === NOT_FOUND) return undefined;
    // Podman returns this status for a container that is removed during the request.
    if (response.statusCode === SERVER_ERROR && attempt < RETRIES) {
      await delay(RETRY_MS * 2 ** attempt);
      return this.find(path, attempt + 1);
    }
    if (response.statusCode !== 200) throw refusal(path, response, body);
    return JSON.parse(body);
  }

  /** Returns a collection. */
  async list<T>(path: string): Promise<T[]> {
    const entries = await this.find<T[] | null>(path);
    if (entries === null || Array.isArray(entries)) return entries ?? [];
    throw new Error(`the engine answered GET ${path} with no list`);
  }

  /** Resolves once events flow. `onEnd` is called when they stop for any reason. */
  async subscribe(onEvent: (event: EngineEvent) => void, onEnd: () => void): Promise<void> {
    this.#onEnd = onEnd;
    const response = await this.#send(EVENTS);
    if (response.statusCode !== 200) throw refusal("/events", response, await text(response));
    response.setTimeout(0);
    const closed = (): void => this.#end(new Error("the engine closed the connection"));
    createInterface({ input: response })
      .on("line", (line) => {
        try {
          if (line !== "") onEvent(JSON.parse(line));
        } catch (cause) {
          this.#end(new Error("the engine sent an unreadable event", { cause }));
        }
      })
      .on("error", closed);
    response.on("error", closed).on("close", closed);
  }

  /** Ends the connection, unless it has ended already. */
  fail(reason: unknown): void {
    this.#end(reason instanceof Error ? reason : new Error(String(reason)));
  }

  /** @throws the reason why the connection has ended, if it has. */
  throwIfEnded(): void {
    if (this.#ended !== undefined) throw this.#ended;
  }

  [Symbol.dispose](): void {
    this.#stop.removeEventListener("abort", this.#onStop);
    this.#onStop();
  }

  #send(path: string): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      this.throwIfEnded();
      let isAnswered = false;
      const sent = request({ agent: this.#agent, path, timeout: ANSWER_MS }, resolve);
      sent
        .on("timeout", () => this.#end(new Error("the engine does not answer")))
        .on("error", (error) => {
          // Podman closes idle connections, which can cross a request.
          const isRetried = sent.reusedSocket && !isAnswered && this.#ended === undefined;
          if (isRetried) resolve(this.#send(path));
          else reject(this.#ended ?? error);
        })
        .on("response", () => {
          isAnswered = true;
        })
        .end();
    });
  }

  #end(reason: Error): void {
    if (this.#ended !== undefined) return;
    this.#ended = reason;
    this.#agent.destroy();
    this.#onEnd();
  }
}

function refusal(path: string, { statusCode }: IncomingMessage, body: string): Error {
  const quoted = body.trim().replace(/\s+/g, " ").slice(0, MAX_QUOTED);
  return new Error(`the engine answered GET ${path} with ${statusCode}: ${quoted}`);
}
