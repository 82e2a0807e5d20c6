import {
  type AppendEffect,
  type BatchedRecord,
  failure,
  type Headers,
  type Outcome,
  type StoredRecord,
} from "@ringwall/actor";
import { HEADER, type Names } from "@ringwall/streams";
import type { CoreHost, SimCore } from "./core.ts";
import type { AppendAnswer, Expectation, SimStream } from "./stream.ts";

const LATENCY_MS = 0.2;
const JITTER_MS = 0.8;
/** The acknowledgement timeout and retry deadline, equal to those of the real NATS driver. */
const ATTEMPT_MS = 5000;
const RESOLVE_MS = 30_000;
const PAUSE_MS = 200;

/** Simulation state shared by all drivers. */
export interface DriverHost extends CoreHost {
  readonly names: Names;
  readonly core: SimCore;
  readonly maxPayload: number;
  stream(logical: string): SimStream;
  wallMs(): number;
  /** The time that the server gives to a record. */
  serverWallMs(): number;
  /** Returns a unique reply subject. */
  inbox(): string;
  /** Called after a record is stored, to wake readers and start the record's TTL. */
  stored(stream: SimStream, sequence: number, ttlMs: number | undefined): void;
}

/**
 * Appends with the same steps as the real NATS driver. An attempt whose acknowledgement is lost is
 * retried. If the retry fails the fence (the expected last sequence), the write id of the subject's
 * last message shows whether the first attempt was stored.
 */
export class SimAppender {
  readonly #host: DriverHost;
  readonly #name: string;
  readonly #link: () => "connected" | "disconnected" | "dead";
  #arrivalMs = 0;

  constructor(host: DriverHost, name: string, link: () => "connected" | "disconnected" | "dead") {
    this.#host = host;
    this.#name = name;
    this.#link = link;
  }

  append(effect: AppendEffect, done: (outcome: Outcome) => void): void {
    const stream = this.#host.stream(effect.stream);
    if (!stream.takes(effect.subject)) {
      const errorText = `appends ${effect.subject}, which ${effect.stream} does not take`;
      throw new Error(`${this.#name} ${errorText}`);
    }
    if (effect.expect !== undefined && effect.write === undefined) {
      throw new Error(`${this.#name} appends ${effect.subject} under a fence without a write id`);
    }
    if (effect.before !== undefined && stream.settings.allow_atomic !== true) {
      const errorText = `${effect.stream} takes no batches`;
      this.#later(() => done(failure("too-large", errorText)));
      return;
    }
    this.#attempt(effect, stream, this.#host.schedule.nowMs + RESOLVE_MS, done);
  }

  #attempt(
    effect: AppendEffect,
    stream: SimStream,
    untilMs: number,
    done: (outcome: Outcome) => void,
  ): void {
    const { faults, schedule } = this.#host;
    const again = (waitMs: number) => {
      schedule.after(waitMs, () => {
        if (this.#link() === "dead") return;
        if (schedule.nowMs >= untilMs) {
          done(failure("unavailable", `append to ${effect.subject} was not acknowledged`));
        } else if (effect.once && this.#link() === "connected" && stream.hasLeader) {
          this.#resolveFence(effect, stream, "not acknowledged, and not sent again", done);
        } else {
          this.#attempt(effect, stream, untilMs, done);
        }
      });
    };
    if (this.#link() !== "connected" || !stream.hasLeader) {
      again(PAUSE_MS);
      return;
    }
    if (chance(this.#host, faults.loseAppend)) {
      again(ATTEMPT_MS);
      return;
    }
    // Messages from one connection arrive in the order they were sent.
    this.#arrivalMs = Math.max(schedule.nowMs + latencyMs(this.#host), this.#arrivalMs);
    schedule.after(this.#arrivalMs - schedule.nowMs, () => {
      const answer = this.#store(effect, stream);
      if (chance(this.#host, faults.loseAck) || this.#link() !== "connected") {
        again(ATTEMPT_MS);
      } else if (answer.kind === "stored") {
        this.#later(() => done(appended(effect, answer.sequence)));
      } else if (answer.kind === "full") {
        const errorText = `append to ${effect.subject}: insufficient resources (10023)`;
        this.#later(() => done(failure("unavailable", errorText)));
      } else {
        const detail = `wrong last sequence: ${answer.last}`;
        this.#later(() => this.#resolveFence(effect, stream, detail, done));
      }
    });
  }

  /** Stores a batch atomically. The fence is checked only for its first record. */
  #store(effect: AppendEffect, stream: SimStream): AppendAnswer {
    const { before = [], expect, write } = effect;
    const store = (record: BatchedRecord, fence?: Expectation) => {
      const id = record === effect && write !== undefined ? { [HEADER.write]: write } : {};
      const headers = { ...headersOf(record), ...id };
      const payload = record.payload.slice();
      const answer = stream.append(
        record.subject,
        payload,
        headers,
        this.#host.serverWallMs(),
        fence,
      );
      if (answer.kind === "stored") this.#host.stored(stream, answer.sequence, answer.ttlMs);
      return answer;
    };
    const [first = effect, ...others] = [...before, effect];
    const answer = store(first, expect && { filter: first.subject, ...expect });
    return answer.kind === "stored"
      ? others.reduce<AppendAnswer>((_, record) => store(record), answer)
      : answer;
  }

  #resolveFence(
    effect: AppendEffect,
    stream: SimStream,
    detail: string,
    done: (outcome: Outcome) => void,
  ): void {
    const record = lastRecord(this.#host, stream, effect.subject);
    const mine =
      record !== undefined &&
      record.headers[HEADER.write] === effect.write &&
      record.sequence > (effect.expect?.sequence ?? 0);
    this.#later(() =>
      done(
        mine
          ? appended(effect, record.sequence)
          : failure("fence-lost", `${effect.subject}: ${detail}`),
      ),
    );
  }

  #later(call: () => void): void {
    this.#host.schedule.after(latencyMs(this.#host), call);
  }
}

/** Returns true with the given probability. Consumes no random number if that is 0. */
export function chance(host: CoreHost, likelihood: number): boolean {
  return likelihood > 0 && host.random() < likelihood;
}

/** Returns a random one-way network latency. */
export function latencyMs(host: CoreHost): number {
  return LATENCY_MS + host.random() * JITTER_MS;
}

/** A subject's last message, or the one before it when the read is stale. */
export function lastRecord(
  host: CoreHost,
  stream: SimStream,
  subject: string,
): StoredRecord | undefined {
  return chance(host, host.faults.staleRead) ? stream.staleLast(subject) : stream.last(subject);
}

/** Returns an effect's message headers, including its trace context. */
export function headersOf(effect: {
  readonly headers?: Headers;
  readonly trace?: string | undefined;
}): Headers {
  return {
    ...effect.headers,
    ...(effect.trace === undefined ? {} : { [HEADER.trace]: effect.trace }),
  };
}

function appended(effect: AppendEffect, sequence: number): Outcome {
  return { ok: true, message: { kind: "appended", tag: effect.tag, sequence } };
}
