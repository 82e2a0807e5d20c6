import type { Effect, Message, Reducer, StoredRecord } from "@ringwall/actor";

/** An append that a reducer asked for. */
export type Append = Extract<Effect, { kind: "append" }>;

interface Reader {
  readonly stream: string;
  readonly filters: readonly string[];
}

/**
 * Drives one reducer in tests. Effects run in memory, immediately and in order, and only the test
 * advances the clock. Appends can be withheld, so that a test can inspect what is in flight.
 */
export class ScriptedBus {
  readonly #reducer: Reducer;
  readonly #mailbox: Message[] = [];
  readonly #streams = new Map<string, StoredRecord[]>();
  readonly #readers = new Map<string, Reader>();
  readonly #listeners = new Map<string, string>();
  readonly #timers = new Map<string, number>();
  readonly withheld: { readonly effects: readonly Effect[] }[] = [];
  readonly appends: Append[] = [];
  readonly effects: Effect[] = [];
  /** True for appends that are not acknowledged until `release`. */
  withhold: (append: Append) => boolean = () => false;
  /** If false, `again` messages stay queued, as in a busy mailbox. */
  runSlices = true;
  /** While true, `read-last` effects fail as unavailable. */
  isStoreDown = false;
  /** How long the version-keeper takes to answer `plane.held`. */
  keeperDelayMs = 0;
  /** The messages that timers of the bus itself deliver, by timer id. */
  readonly #delayed = new Map<string, Message>();
  nowMs = 1_000;
  #slices: Message[] = [];

  constructor(reducer: Reducer) {
    this.#reducer = reducer;
  }

  /** Stores a record as another service would, and delivers it to the stream's readers. */
  store(stream: string, subject: string, payload: Uint8Array, headers = {}): number {
    const records = this.#streams.get(stream) ?? [];
    this.#streams.set(stream, records);
    const sequence = records.length + 1;
    const record = { subject, sequence, payload, headers, timeUnixMs: this.nowMs };
    records.push(record);
    for (const [reader, { stream: followed, filters }] of this.#readers) {
      if (followed === stream && filters.some((filter) => covers(filter, subject))) {
        this.#mailbox.push({ kind: "record", reader, record });
      }
    }
    return sequence;
  }

  /** Sends a core NATS message to the subject's listeners. */
  send(subject: string, payload: Uint8Array, replyTo?: string): void {
    for (const [listener, heard] of this.#listeners) {
      if (heard === subject) {
        const to = replyTo === undefined ? {} : { replyTo };
        this.deliver({ kind: "delivery", listener, subject, payload, headers: {}, ...to });
      }
    }
  }

  /** Notifies a stream's readers that it was recreated. */
  lose(stream: string): void {
    for (const [reader, { stream: followed }] of [...this.#readers]) {
      if (followed === stream) {
        this.#readers.delete(reader);
        this.deliver({ kind: "reader-lost", reader, detail: "recreated" });
      }
    }
  }

  /** Delivers a message and everything that follows from it without time passing. */
  deliver(message: Message): void {
    this.#mailbox.push(message);
    this.settle();
  }

  /** Processes messages until the mailbox is empty. */
  settle(): void {
    for (let next = this.#mailbox.shift(); next !== undefined; next = this.#mailbox.shift()) {
      const { nowMs } = this;
      const moment = { wallMs: nowMs, monotonicMs: nowMs, random: () => 0.5 };
      this.#run(this.#reducer.step(next, moment));
      if (this.runSlices) this.#mailbox.push(...this.#slices.splice(0));
    }
  }

  /** Moves the clock; timers fire in order. */
  advance(ms: number): void {
    const until = this.nowMs + ms;
    for (;;) {
      this.settle();
      const due = [...this.#timers].filter(([, atMs]) => atMs <= until);
      const [first] = due.sort(([, a], [, b]) => a - b);
      if (first === undefined) break;
      const [id, atMs] = first;
      this.#timers.delete(id);
      this.nowMs = Math.max(this.nowMs, atMs);
      this.deliver(this.#delayed.get(id) ?? { kind: "timer", id });
    }
    this.nowMs = until;
  }

  /** Runs the queued slices and re-enables `runSlices`. */
  resumeSlices(): void {
    this.runSlices = true;
    this.#mailbox.push(...this.#slices.splice(0));
    this.settle();
  }

  /** Acknowledges the oldest withheld append and goes on with its chain. */
  release(): void {
    const [next] = this.withheld.splice(0, 1);
    const [append, ...rest] = next?.effects ?? [];
    if (append?.kind === "append") {
      this.#append(append);
      this.#run(rest);
      this.settle();
    }
  }

  #run(effects: readonly Effect[]): void {
    for (const [index, effect] of effects.entries()) {
      this.effects.push(effect);
      if (effect.kind === "append") {
        this.appends.push(effect);
        if (this.withhold(effect)) {
          this.withheld.push({ effects: effects.slice(index) });
          return;
        }
        if (!this.#append(effect)) return;
      } else {
        this.#perform(effect);
      }
    }
  }

  #perform(effect: Effect): void {
    switch (effect.kind) {
      case "fork":
        this.#run(effect.effects);
        break;
      case "again":
        this.#slices.push({ kind: "again", tag: effect.tag });
        break;
      case "timer":
        this.#timers.set(effect.id, this.nowMs + effect.delayMs);
        break;
      case "cancel-timer":
        this.#timers.delete(effect.id);
        break;
      case "follow":
        this.#follow(effect.reader, effect);
        break;
      case "listen":
        this.#listeners.set(effect.listener, effect.subject);
        break;
      case "unlisten":
        this.#listeners.delete(effect.listener);
        break;
      case "unfollow":
        this.#readers.delete(effect.reader);
        break;
      case "read-last": {
        if (this.isStoreDown) {
          const { kind, tag, stream } = effect;
          const failed = { kind: "failed", effect: kind, code: "unavailable" } as const;
          this.#mailbox.push({ ...failed, tag, detail: stream });
          break;
        }
        const records = this.#streams.get(effect.stream) ?? [];
        const record = records.findLast(({ subject }) => covers(effect.subject, subject));
        this.#mailbox.push({ kind: "read", tag: effect.tag, record });
        break;
      }
      case "read-at": {
        const record = this.#streams.get(effect.stream)?.[effect.sequence - 1];
        this.#mailbox.push({ kind: "read", tag: effect.tag, record });
        break;
      }
      case "stream-info": {
        const lastSequence = this.#streams.get(effect.stream)?.length ?? 0;
        const { tag } = effect;
        this.#mailbox.push({
          kind: "stream-info",
          tag,
          createdUnixNs: 1n,
          firstSequence: 1,
          lastSequence,
        });
        break;
      }
      case "request":
        if (effect.subject.endsWith(".plane.held")) {
          this.#answerHoldQuery(effect);
          break;
        }
        this.#mailbox.push({
          kind: "failed",
          tag: effect.tag,
          effect: "request",
          code: "no-responders",
          detail: effect.subject,
        });
        break;
    }
  }

  #answerHoldQuery({ tag, timeoutMs }: { readonly tag: string; readonly timeoutMs: number }): void {
    // An empty response means that the control plane is not held.
    const response: Message = { kind: "response", tag, payload: new Uint8Array() };
    if (this.keeperDelayMs === 0) {
      this.#mailbox.push(response);
      return;
    }
    const timeout: Message = {
      kind: "failed",
      tag,
      effect: "request",
      code: "timeout",
      detail: "",
    };
    this.#delayed.set(tag, this.keeperDelayMs < timeoutMs ? response : timeout);
    this.#timers.set(tag, this.nowMs + Math.min(this.keeperDelayMs, timeoutMs));
  }

  #append(effect: Append): boolean {
    const { stream, subject, payload, headers, expect, tag } = effect;
    const records = this.#streams.get(stream) ?? [];
    const last = records.findLast((each) => each.subject === subject)?.sequence ?? 0;
    if (expect !== undefined && expect.sequence !== last) {
      const detail = `last sequence is ${last}`;
      this.#mailbox.push({ kind: "failed", tag, effect: "append", code: "fence-lost", detail });
      return false;
    }
    this.#mailbox.push({
      kind: "appended",
      tag,
      sequence: this.store(stream, subject, payload, headers),
    });
    return true;
  }

  #follow(reader: string, { stream, filters }: Reader): void {
    this.#readers.set(reader, { stream, filters });
    for (const record of this.#streams.get(stream) ?? []) {
      if (filters.some((filter) => covers(filter, record.subject))) {
        this.#mailbox.push({ kind: "record", reader, record });
      }
    }
    const sequence = this.#streams.get(stream)?.length ?? 0;
    this.#mailbox.push({ kind: "caught-up", reader, sequence });
  }
}

function covers(filter: string, subject: string): boolean {
  const wanted = filter.split(".");
  const tokens = subject.split(".");
  return wanted.every(
    (token, index) => token === ">" || (tokens[index] ?? "") === token || token === "*",
  );
}
