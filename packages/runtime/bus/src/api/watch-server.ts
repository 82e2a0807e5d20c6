import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { Delivery } from "@ringwall/actor";
import type { LogContext } from "@ringwall/streams";
import {
  readMessage,
  WatchCreditSchema,
  WatchFrameSchema,
  WatchResponseSchema,
} from "@ringwall/wire";
import { isInbox } from "../connection/inbox.ts";
import type { ServiceContext } from "../service/service-context.ts";

/** Target maximum size of a frame's body. */
export const WATCH_FRAME_BYTES = 512 * 1024;
/** A watch is closed if its client sends no credit for this long. */
export const WATCH_SILENCE_MS = 10_000;
/** Default limit on open watches per `WatchServer`. */
export const WATCH_LIMIT = 256;

const SWEEP_MS = 1000;

/** Body of a frame. */
export type WatchBody = NonNullable<MessageInitShape<typeof WatchFrameSchema>["body"]>;

/** The next frame of a watch. */
export interface WatchNext {
  readonly body: WatchBody;
  /** The client's revision after this frame. */
  readonly revision: bigint;
}

/** Dependencies and options of a `WatchServer`. */
export interface WatchServerDeps<Cursor> {
  readonly context: LogContext & Pick<ServiceContext<object>, "instance" | "moment">;
  /** The noun in the operation's name, for example "workload". */
  readonly noun: string;
  /** Maximum number of open watches; default `WATCH_LIMIT`. */
  readonly limit?: number;
  /**
   * Returns a watch's next frame, of at most about `maxBytes`, and advances the cursor. Returns
   * undefined if nothing is new. A `resync` body ends the watch.
   */
  next(cursor: Cursor, maxBytes: number): WatchNext | undefined;
}

type Reply = (response: MessageInitShape<typeof WatchResponseSchema>) => void;

interface Watch<Cursor> {
  readonly inbox: string;
  readonly cursor: Cursor;
  seq: bigint;
  credit: number;
  lastSeenMs: number;
}

/**
 * The server side of streaming operations (watches), with credit-based flow control. It buffers no
 * frames: it pulls the next one from the source only when the client has credit, so a slow client
 * costs just a cursor. Call `open` for each watch request, and `send` whenever there may be new
 * data.
 */
export class WatchServer<Cursor> {
  readonly #deps: WatchServerDeps<Cursor>;
  readonly #watches = new Map<string, Watch<Cursor>>();
  readonly #creditSubject: string;
  #opened = 0;

  constructor(deps: WatchServerDeps<Cursor>) {
    const { names, instance } = deps.context;
    this.#deps = deps;
    this.#creditSubject = `${names.api("watch.credit")}.${deps.noun}-${instance}`;
  }

  /** Number of open watches. */
  get size(): number {
    return this.#watches.size;
  }

  /** Subscribes to credit grants, and starts closing watches that receive none. */
  start(): void {
    const { tasks } = this.#deps.context;
    tasks.listen(this.#creditSubject, (delivery) => this.#handleCredit(delivery));
    tasks.every(SWEEP_MS, () => this.#closeSilent());
  }

  /** Opens a watch and answers its request. Frames follow once the client grants credit. */
  open(inbox: string, cursor: Cursor, reply: Reply): void {
    const { limit = WATCH_LIMIT, context } = this.#deps;
    if (!isInbox(inbox)) {
      const message = `inbox "${inbox}" must begin with _INBOX. and have no wildcards`;
      reply({ error: { code: "invalid", message } });
    } else if (this.#watches.size >= limit) {
      const message = `too many open watches; the limit is ${limit}`;
      reply({ error: { code: "unavailable", message } });
    } else {
      this.#opened += 1;
      const watchId = `${context.instance}-${this.#opened}`;
      const lastSeenMs = context.moment().monotonicMs;
      this.#watches.set(watchId, { inbox, cursor, seq: 0n, credit: 0, lastSeenMs });
      reply({ watchId, creditSubject: this.#creditSubject });
    }
  }

  /** Sends new frames to every watch that has credit. */
  send(): void {
    for (const id of this.#watches.keys()) this.#pump(id);
  }

  #closeSilent(): void {
    const { monotonicMs } = this.#deps.context.moment();
    for (const [id, watch] of this.#watches) {
      if (monotonicMs - watch.lastSeenMs > WATCH_SILENCE_MS) this.#watches.delete(id);
    }
  }

  #handleCredit({ payload, replyTo }: Delivery): void {
    const { outbox, moment } = this.#deps.context;
    const reply: Reply = (init) => {
      if (replyTo !== undefined) {
        const bytes = toBinary(WatchResponseSchema, create(WatchResponseSchema, init));
        outbox.add({ kind: "reply", to: replyTo, payload: bytes });
      }
    };
    const grant = readMessage(WatchCreditSchema, payload);
    if (grant === undefined) {
      reply({ error: { code: "invalid", message: "the credit can't be read" } });
      return;
    }
    const { watchId, frames, close } = grant;
    const watch = this.#watches.get(watchId);
    if (watch === undefined) {
      reply({
        error: { code: "not_found", message: `watch "${watchId}" is not open on this instance` },
      });
      return;
    }
    reply({ watchId });
    if (close) {
      this.#watches.delete(watchId);
      return;
    }
    watch.lastSeenMs = moment().monotonicMs;
    watch.credit = frames;
    this.#pump(watchId);
  }

  #pump(id: string): void {
    const watch = this.#watches.get(id);
    while (watch !== undefined && watch.credit > 0) {
      const next = this.#deps.next(watch.cursor, WATCH_FRAME_BYTES);
      if (next === undefined) return;
      watch.seq += 1n;
      watch.credit -= 1;
      const { body, revision } = next;
      const frame = create(WatchFrameSchema, { seq: watch.seq, revision, body });
      const payload = toBinary(WatchFrameSchema, frame);
      this.#deps.context.outbox.add({ kind: "publish", subject: watch.inbox, payload });
      if (body.case === "resync") {
        this.#watches.delete(id);
        return;
      }
    }
  }
}
