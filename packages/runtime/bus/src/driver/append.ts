import { randomUUID } from "node:crypto";
import { type Msg, TimeoutError } from "@nats-io/nats-core";
import { type AppendEffect, type BatchedRecord, failure, type Outcome } from "@ringwall/actor";
import { messageOf } from "@ringwall/basics";
import { HEADER, STORE_FULL } from "@ringwall/streams";
import { ACK_TIMEOUT_MS } from "../connection/acknowledgements.ts";
import { type Bus, isServerAtLeast } from "../connection/connect.ts";
import { isDenied } from "../errors.ts";
import { headerLines, linesToWire } from "./headers.ts";
import { readOne } from "./read.ts";

/** How long an append is retried before it fails with `unavailable`. */
const RETRY_DEADLINE_MS = 30_000;
const RETRY_DELAY_MS = 200;
/** Bytes reserved per message for header framing and the batch headers. */
const HEADER_MARGIN = 128;

/**
 * The first nats-server release whose atomic batches can be trusted. Older ones sync each record
 * separately, and may acknowledge a batch in which a record failed.
 */
const ATOMIC_BATCH_MIN_VERSION = "2.15";

const WRONG_LAST_SEQUENCE = 10071;
/**
 * Has the same text as 10071, but the leader compared nothing: an earlier write to the subject, possibly
 * our own previous attempt, is still waiting for a quorum. See `checkMsgHeadersPreClusteredProposal` in
 * https://github.com/nats-io/nats-server/blob/main/server/jetstream_batching.go
 */
const WRITE_IN_FLIGHT = 10164;
/**
 * Error codes for an oversized message or batch. A stream without batch support has a limit of one.
 */
const TOO_LARGE = new Set([10054, 10174, 10199]);
/**
 * Error codes for a full account, server store, server memory or stream. These are not retried,
 * because they persist until space is freed.
 */
const FULL: ReadonlyMap<number, string> = new Map([
  [10002, "the NATS account has reached its storage limit"],
  [10023, "NATS has reached max_file_store or max_memory_store"],
  [10028, "NATS has reached max_memory_store"],
  [10047, "NATS has reached max_file_store"],
  [10077, "the stream has reached its own limit, or can't write to its disk"],
]);

/** Error codes for a limit that all streams share. */
const STORE_LIMITS = new Set([10002, 10023, 10047]);

/** True if NATS refused a write that would succeed once another stream had shrunk. */
export function isStoreLimit(outcome: Outcome): boolean {
  return !outcome.ok && outcome.isStoreLimit === true;
}

interface PubAck {
  readonly seq?: number;
  readonly error?: {
    readonly code: number;
    readonly err_code?: number;
    readonly description: string;
  };
}

type Attempt =
  | { readonly kind: "stored"; readonly sequence: number }
  | { readonly kind: "fence"; readonly detail: string }
  | { readonly kind: "again"; readonly detail: string }
  | { readonly kind: "in-flight"; readonly detail: string }
  | { readonly kind: "failed"; readonly outcome: Outcome };

const NOT_REPEATED: Attempt = { kind: "fence", detail: "not acknowledged, and not sent again" };

/** Receives each attempt's result, to track which streams accept writes. */
export interface WriteObserver {
  refused(stream: string, detail: string, bytes: number): void;
  stored(stream: string): void;
}

/**
 * Appends a message to a stream, retrying transient failures. An attempt whose answer is lost may
 * have been stored, so the retry uses the same fence (expected last sequence) and write id. If the
 * fence rejects it, the write id of the subject's last message on the leader shows whether the
 * earlier attempt succeeded.
 *
 * An unfenced append may be stored twice. On success, the records in `before` are stored too. An
 * append marked `once` is never resent; its outcome is resolved by the same read.
 */
export async function append(
  bus: Bus,
  effect: AppendEffect,
  monotonicMs: () => number,
  observer?: WriteObserver,
): Promise<Outcome> {
  const messages = buildMessages(bus, effect);
  for (const { subject, payload, headers } of messages) {
    const problem = checkPayloadSize(bus, subject, payload.length + headers.length + HEADER_MARGIN);
    if (problem !== undefined) return problem;
  }
  const until = monotonicMs() + RETRY_DEADLINE_MS;
  for (let isRepeat = false; ; isRepeat = true) {
    const attempt = isRepeat && effect.once ? NOT_REPEATED : await attemptOnce(bus, messages);
    if (observer !== undefined) reportAttempt(observer, effect, attempt, bus.connected);
    if (attempt.kind === "stored") return confirmStored(bus, effect, attempt.sequence);
    if (attempt.kind === "failed") return attempt.outcome;
    const { kind, detail } = attempt satisfies { kind: "fence" | "again" | "in-flight" };
    const resolved = kind === "fence" ? await resolveFence(bus, effect, detail) : undefined;
    if (resolved !== undefined) return resolved;
    const leftMs = until - monotonicMs();
    if (leftMs <= 0) return failure("unavailable", `append to ${effect.subject}: ${detail}`);
    await new Promise((resolve) => setTimeout(resolve, RETRY_DELAY_MS));
    await bus.whenConnected(leftMs);
  }
}

/**
 * Reports an attempt's result to the store monitor. A fence conflict or a lost connection is not
 * reported, because neither means that the stream refuses writes.
 */
function reportAttempt(
  observer: WriteObserver,
  { stream, payload }: AppendEffect,
  attempt: Attempt,
  isConnected: boolean,
): void {
  if (attempt.kind === "stored") {
    observer.stored(stream);
  } else if (attempt.kind === "again" && isConnected) {
    observer.refused(stream, attempt.detail, payload.length);
  } else if (attempt.kind === "failed" && !attempt.outcome.ok) {
    const { code, detail } = attempt.outcome;
    if (code === "full" || code === "unavailable") observer.refused(stream, detail, payload.length);
  }
}

/** One message of an append. The batch headers are added when it is sent. */
interface StoreMessage extends Pick<BatchedRecord, "subject" | "payload"> {
  /** Header lines, as formatted by `headerLines`. */
  readonly headers: string;
}

/**
 * Builds an append's messages: the `before` records, then its own. The first message carries the
 * fence, and the last one carries the write id.
 */
function buildMessages(bus: Bus, effect: AppendEffect): readonly StoreMessage[] {
  const { stream, expect, write, before = [] } = effect;
  const first = headerLines({
    [HEADER.expectStream]: bus.names.stream(stream),
    [HEADER.expectSequence]: expect?.sequence.toString(),
    [HEADER.expectFilter]: expect?.filter,
  });
  return [...before, effect].map(({ subject, payload, headers, trace }, place) => {
    let lines = headerLines(headers);
    if (place === 0) lines += first;
    if (place === before.length) lines += headerLines({ [HEADER.write]: write });
    if (trace !== undefined) lines += headerLines({ [HEADER.trace]: trace });
    return { subject, payload, headers: lines };
  });
}

/**
 * Returns a `too-large` failure if the size exceeds the server's maximum payload, else undefined.
 */
export function checkPayloadSize(bus: Bus, subject: string, size: number): Outcome | undefined {
  const limit = bus.nc.info?.max_payload ?? Number.POSITIVE_INFINITY;
  return size <= limit
    ? undefined
    : failure("too-large", `message for ${subject} has ${size} bytes; the limit is ${limit}`);
}

/**
 * Publishes an append's messages, as an atomic batch if there are several. Only the last is
 * acknowledged.
 */
function send(bus: Bus, messages: readonly StoreMessage[]): Promise<Msg> {
  const last = messages.at(-1);
  if (last === undefined) throw new TypeError("an append has at least one message");
  if (messages.length === 1) {
    return bus.acknowledgements.publish(last.subject, last.payload, linesToWire(last.headers));
  }
  const batch = headerLines({ [HEADER.batchId]: randomUUID() });
  const headersOf = ({ headers }: StoreMessage, place: number, more = "") =>
    linesToWire(headers + batch + headerLines({ [HEADER.batchSequence]: String(place) }) + more);
  for (const [index, message] of messages.slice(0, -1).entries()) {
    bus.nc.publish(message.subject, message.payload, headersOf(message, index + 1));
  }
  const headers = headersOf(last, messages.length, headerLines({ [HEADER.batchCommit]: "1" }));
  return bus.acknowledgements.publish(last.subject, last.payload, headers);
}

async function attemptOnce(bus: Bus, messages: readonly StoreMessage[]): Promise<Attempt> {
  if (!bus.connected) return { kind: "again", detail: "NATS is not reachable" };
  let ack: PubAck;
  try {
    ack = (await send(bus, messages)).json<PubAck>();
  } catch (error) {
    return classifyPublishError(error);
  }
  if (ack.error === undefined && ack.seq !== undefined) {
    return { kind: "stored", sequence: ack.seq };
  }
  const code = ack.error?.err_code ?? 0;
  const detail = `${ack.error?.description ?? "no sequence in the answer"} (${code})`;
  if (code === WRONG_LAST_SEQUENCE) return { kind: "fence", detail };
  if (code === WRITE_IN_FLIGHT) {
    return { kind: "in-flight", detail: `an earlier write is still being replicated (${code})` };
  }
  if (TOO_LARGE.has(code)) return { kind: "failed", outcome: failure("too-large", detail) };
  if (FULL.has(code)) {
    const outcome = failure("full", `${STORE_FULL}: ${FULL.get(code)}: ${detail}`);
    const limit = STORE_LIMITS.has(code) && ({ isStoreLimit: true } as const);
    return { kind: "failed", outcome: { ...outcome, ...limit } };
  }
  return ack.error?.code === 503
    ? { kind: "again", detail }
    : { kind: "failed", outcome: failure("unavailable", detail) };
}

function classifyPublishError(error: unknown): Attempt {
  const detail = messageOf(error);
  if (isDenied(error)) return { kind: "failed", outcome: failure("denied", detail) };
  if (error instanceof TimeoutError) {
    // After a failed write to its disk, the server answers no write to that stream until it restarts.
    const causes = "the disk of NATS may be full, or its cluster may have no quorum";
    return { kind: "again", detail: `no acknowledgement within ${ACK_TIMEOUT_MS} ms; ${causes}` };
  }
  // No responders, or a lost connection. The stream may come back before the deadline.
  return { kind: "again", detail };
}

async function resolveFence(
  bus: Bus,
  effect: AppendEffect,
  detail: string,
): Promise<Outcome | undefined> {
  const last = await readOne(bus, effect.stream, { last_by_subj: effect.subject });
  if (last.ok && last.message?.kind === "read") {
    const { record } = last.message;
    // An earlier run of this instance may have used the same write id, but its record would not be
    // after the fence.
    const mine =
      record !== undefined &&
      effect.write !== undefined &&
      record.headers[HEADER.write] === effect.write &&
      record.sequence > (effect.expect?.sequence ?? 0);
    return mine
      ? confirmStored(bus, effect, record.sequence)
      : failure("fence-lost", `${effect.subject}: ${detail}`);
  }
  return undefined;
}

/**
 * Completes an append whose last record was stored at `sequence`. An old server may have left a
 * record out of the batch, so there the first record is read back at its expected sequence. The
 * writer relies on every record being stored, and derives their sequences from the last one.
 */
async function confirmStored(bus: Bus, effect: AppendEffect, sequence: number): Promise<Outcome> {
  const { stream, subject, before = [] } = effect;
  const [first] = before;
  if (first === undefined || isServerAtLeast(bus.nc, ATOMIC_BATCH_MIN_VERSION)) {
    return appendedOutcome(effect, sequence);
  }
  const seq = sequence - before.length;
  if (seq > (effect.expect?.sequence ?? 0)) {
    const read = await readOne(bus, stream, { seq });
    const record = read.ok && read.message?.kind === "read" ? read.message.record : undefined;
    if (record?.subject === first.subject) return appendedOutcome(effect, sequence);
  }
  return failure("fence-lost", `${subject}: the server may have stored only a part of its batch`);
}

function appendedOutcome(effect: AppendEffect, sequence: number): Outcome {
  return { ok: true, message: { kind: "appended", tag: effect.tag, sequence } };
}
