import type { Headers, Message, Reducer, StoredRecord } from "@ringwall/actor";
import { type Names, names, STREAMS, type StreamName, streamSettings } from "@ringwall/streams";
import { type CoreMessage, SimCore } from "./core.ts";
import { EventQueue } from "./event-queue.ts";
import { type Faults, NO_FAULTS } from "./faults.ts";
import { seededRandom } from "./random.ts";
import { type ActorHost, SimActor, type SimActorOptions } from "./sim-actor.ts";
import { SimStream, type StreamCopy } from "./stream.ts";

const WALL_START_MS = Date.UTC(2026, 0, 1);
const MAX_PAYLOAD = 1024 * 1024;
/** Event limit per run. Exceeding it indicates that the actors are in a livelock. */
const EVENTS_PER_RUN = 20_000_000;

/** Options of a simulated bus. */
export interface SimBusOptions {
  /** The same seed, actors and calls give the same history. */
  readonly seed: number;
  readonly prefix?: string;
  readonly faults?: Partial<Faults>;
  /** Largest message in bytes; default 1 MiB, as nats-server's. */
  readonly maxPayload?: number;
}

/** The result of `SimBus.request`. It is filled in as the simulation runs. */
export interface SimAnswer {
  payload: Uint8Array | undefined;
  failed: "no-responders" | "timeout" | undefined;
}

/** Called after every step of every actor. */
export type StepHook = (actor: SimActor, message: Message["kind"]) => void;

/** Called after a stream stores a message. */
export type StoredHook = (stream: StreamName, record: StoredRecord) => void;

/**
 * A deterministic in-memory simulation of NATS with JetStream: one thread, virtual time and one
 * seed. It runs the same reducers and effects as the real NATS driver, and injects faults.
 */
export class SimBus {
  readonly seed: number;
  readonly names: Names;
  readonly core: SimCore;
  /** How far the NATS server's clock is ahead. It dates records and streams. */
  serverSkewMs = 0;
  readonly #schedule = new EventQueue();
  readonly #random: () => number;
  readonly #streams = new Map<string, SimStream>();
  readonly #streamNames = new Map<SimStream, StreamName>();
  readonly #actors = new Map<string, SimActor>();
  readonly #hooks: StepHook[] = [];
  readonly #storedHooks: StoredHook[] = [];
  readonly #host: ActorHost;
  #faults: Faults;
  #created = 0n;
  #inboxes = 0;
  #steps = 0;
  #skippedMs = 0;

  constructor(options: SimBusOptions) {
    this.seed = options.seed;
    this.names = names(options.prefix);
    this.#random = seededRandom(options.seed);
    this.#faults = { ...NO_FAULTS, ...options.faults };
    this.#host = this.#hostOf(options.maxPayload ?? MAX_PAYLOAD);
    this.core = this.#host.core;
    for (const [name, settings] of streamSettings(this.names)) {
      const stream = new SimStream(settings, this.#nextCreated());
      this.#streams.set(name, stream);
      this.#streamNames.set(stream, name);
    }
  }

  /** Virtual milliseconds since the beginning. */
  get nowMs(): number {
    return this.#schedule.nowMs;
  }

  /** The simulated wall clock without skew, in Unix milliseconds. */
  get wallMs(): number {
    return WALL_START_MS + this.#skippedMs + this.#schedule.nowMs;
  }

  /** Steps of all actors so far. */
  get steps(): number {
    return this.#steps;
  }

  get faults(): Faults {
    return this.#faults;
  }

  /** All actors by name. */
  get actors(): ReadonlyMap<string, SimActor> {
    return this.#actors;
  }

  /** Returns the next number in [0, 1) from the simulation's seeded generator. */
  random(): number {
    return this.#random();
  }

  /** Changes faults from now on; those not named become 0 unless `keep` is set. */
  setFaults(faults: Partial<Faults>, keep = false): void {
    this.#faults = { ...(keep ? this.#faults : NO_FAULTS), ...faults };
  }

  /** Calls back after every step of every actor. */
  onStep(hook: StepHook): void {
    this.#hooks.push(hook);
  }

  /** Registers a hook that runs after a stream stores a message. */
  onStored(hook: StoredHook): void {
    this.#storedHooks.push(hook);
  }

  /** Adds an actor and starts it. */
  spawn<R extends Reducer>(name: string, options: SimActorOptions<R>): SimActor<R> {
    if (this.#actors.has(name)) throw new Error(`there is an actor "${name}" already`);
    const actor = new SimActor<R>(this.#host, name, options);
    this.#actors.set(name, actor);
    return actor;
  }

  /** Kills an actor and removes it from the simulation. */
  remove(name: string): void {
    this.#actors.get(name)?.crash();
    this.#actors.delete(name);
  }

  /** A stream by its logical name. */
  stream(name: StreamName): SimStream {
    return this.#host.stream(name);
  }

  /** Runs one event. Returns false if none is pending. */
  runNext(): boolean {
    return this.#schedule.runNext();
  }

  /** Runs the simulation for `forMs` virtual milliseconds. */
  run(forMs: number): void {
    this.runTo(this.#schedule.nowMs + forMs, () => false);
  }

  /**
   * Runs the simulation to virtual time `untilMs` and returns true. If `pauses` returns true after
   * an event, returns false early; call it again to continue.
   */
  runTo(untilMs: number, pauses: () => boolean): boolean {
    for (let events = 0; ; events += 1) {
      const nextMs = this.#schedule.nextMs;
      if (nextMs === undefined || nextMs > untilMs) break;
      if (events > EVENTS_PER_RUN) {
        throw new Error(
          `more than ${EVENTS_PER_RUN} events until ${untilMs} ms (seed ${this.seed})`,
        );
      }
      this.#schedule.runNext();
      if (pauses()) return false;
    }
    this.#schedule.moveTo(untilMs);
    return true;
  }

  /**
   * Moves the wall clock ahead without running timers, and expires the messages on disk that are
   * then too old. Streams in memory keep theirs, so that no lease lapses.
   */
  skipCalendar(forMs: number): void {
    this.#skippedMs += forMs;
    for (const stream of this.#streams.values()) {
      if (stream.settings.storage === "file") stream.expireAt(this.wallMs);
    }
  }

  /** Runs until a condition holds; throws with the seed if it does not within the limit. */
  runUntil(what: string, holds: () => boolean, limitMs = 60_000): void {
    const untilMs = this.#schedule.nowMs + limitMs;
    while (!holds()) {
      const nextMs = this.#schedule.nextMs;
      if (nextMs === undefined || nextMs > untilMs) {
        throw new Error(`${what} did not happen within ${limitMs} virtual ms (seed ${this.seed})`);
      }
      this.#schedule.runNext();
    }
  }

  /** Schedules `call` after `delayMs` virtual milliseconds. Returns a function that cancels it. */
  after(delayMs: number, call: () => void): () => void {
    return this.#schedule.after(delayMs, call);
  }

  /** Publishes as an external client. */
  publish(subject: string, payload: Uint8Array, headers: Headers = {}): void {
    this.core.publish("outside", { subject, payload, headers, replyTo: undefined });
  }

  /** Subscribes as an external client. Returns an unsubscribe function. */
  subscribe(filter: string, take: (message: CoreMessage) => void): () => void {
    return this.core.subscribe({ filter, queue: undefined, owner: "outside", take });
  }

  /** Sends a request as an external client. The result is filled in as the simulation runs. */
  request(subject: string, payload: Uint8Array, timeoutMs = 5000): SimAnswer {
    const answer: SimAnswer = { payload: undefined, failed: undefined };
    if (!this.core.hasListener(subject)) {
      answer.failed = "no-responders";
      return answer;
    }
    const replyTo = this.#host.inbox();
    const end = this.subscribe(replyTo, (message) => {
      answer.payload ??= message.payload;
      end();
    });
    this.after(timeoutMs, () => {
      if (answer.payload === undefined) answer.failed = "timeout";
      end();
    });
    this.core.publish("outside", { subject, payload, headers: {}, replyTo });
    return answer;
  }

  /**
   * Kills and restarts the server: all connections drop and memory streams are emptied. `meanwhile`
   * runs while it is down, and may change streams to simulate a restored or wiped store.
   */
  restartServer(downMs = 50, meanwhile: () => void = () => undefined): void {
    for (const actor of this.#actors.values()) actor.disconnect();
    for (const stream of this.#streams.values()) {
      if (stream.settings.storage === "memory") stream.wipe(stream.createdUnixNs);
    }
    meanwhile();
    this.after(downMs, () => {
      for (const actor of this.#actors.values()) actor.reconnect();
    });
  }

  /** Marks these streams as full, and all others as not full. */
  setFull(streams: readonly StreamName[]): void {
    for (const [stream, name] of this.#streamNames) stream.isFull = streams.includes(name);
  }

  /** Marks these streams as leaderless, and all others as having a leader. */
  setLeaderless(streams: readonly StreamName[]): void {
    for (const [stream, name] of this.#streamNames) stream.hasLeader = !streams.includes(name);
  }

  /** A copy of every stream, as a backup of the store. */
  backup(): ReadonlyMap<StreamName, StreamCopy> {
    return new Map(STREAMS.map((name) => [name, this.stream(name).copy()]));
  }

  /** Restarts the server with streams restored from `copies`. Other streams are unchanged. */
  restore(copies: ReadonlyMap<StreamName, StreamCopy>, downMs = 50): void {
    this.restartServer(downMs, () => {
      for (const [name, copy] of copies) this.stream(name).restore(copy);
    });
  }

  /** Restarts the server with the given streams recreated empty. Default: all streams. */
  wipe(streams: readonly StreamName[] = STREAMS, downMs = 50): void {
    this.restartServer(downMs, () => {
      for (const name of streams) this.stream(name).wipe(this.#nextCreated());
    });
  }

  #hostOf(maxPayload: number): ActorHost {
    const bus = this;
    const host = {
      seed: this.seed,
      names: this.names,
      schedule: this.#schedule,
      maxPayload,
      get faults() {
        return bus.#faults;
      },
      random: () => this.#random(),
      wallMs: () => this.wallMs,
      serverWallMs: () => this.wallMs + this.serverSkewMs,
      inbox: () => {
        this.#inboxes += 1;
        return `_INBOX.sim.${this.#inboxes}`;
      },
      stream: (logical: string) => {
        const stream = this.#streams.get(logical);
        if (stream === undefined) throw new Error(`there is no stream "${logical}"`);
        return stream;
      },
      stored: (stream: SimStream, sequence: number, ttlMs: number | undefined) => {
        if (ttlMs !== undefined) {
          const record = stream.at(sequence);
          this.after(ttlMs, () => {
            if (stream.at(sequence) === record) stream.expire(sequence);
          });
        }
        const record = stream.at(sequence);
        if (record !== undefined) this.#wasStored(stream, record);
      },
      stepped: (actor: SimActor, kind: Message["kind"]) => this.#stepped(actor, kind),
    };
    return Object.assign(host, { core: new SimCore(host) });
  }

  #stepped(actor: SimActor, kind: Message["kind"]): void {
    this.#steps += 1;
    for (const hook of this.#hooks) hook(actor, kind);
    const { crash, restartMs } = this.#faults;
    if (actor.mayCrash && crash > 0 && actor.running && this.#random() < crash) {
      actor.crash();
      this.after(this.#random() * restartMs, () => actor.start());
    }
  }

  #wasStored(stream: SimStream, record: StoredRecord): void {
    const name = this.#streamNames.get(stream);
    if (name !== undefined) {
      for (const hook of this.#storedHooks) hook(name, record);
    }
    for (const actor of this.#actors.values()) actor.wakeReaders(stream, record.subject);
  }

  #nextCreated(): bigint {
    // Creation times must be unique, because they identify a stream's incarnation.
    this.#created += 1n;
    return BigInt(Math.floor(this.wallMs + this.serverSkewMs)) * 1_000_000n + this.#created;
  }
}
