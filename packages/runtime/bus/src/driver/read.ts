import { JetStreamApiError, type StoredMsg, type StreamInfo } from "@nats-io/jetstream";
import { failure, type Outcome, type StoredRecord, type StreamState } from "@ringwall/actor";
import { messageOf } from "@ringwall/basics";
import { RESTORE_METADATA } from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import { isDenied, isStreamNotFound } from "../errors.ts";
import { creationTime } from "../store/restore-stream.ts";
import { fromWire } from "./headers.ts";
import { leaderInfo } from "./leader.ts";

const ATTEMPTS = 3;
const RETRY_DELAY_MS = 200;
const CONNECT_MS = 5000;

/** Reads one message from the stream's leader: a subject's last, or the one at a sequence. */
export function readOne(
  bus: Bus,
  stream: string,
  which: { readonly last_by_subj: string } | { readonly seq: number },
  tag = "",
): Promise<Outcome> {
  return readWithRetry(bus, async () => {
    const message = await bus.jsm.streams.getMessage(bus.names.stream(stream), which);
    return { kind: "read", tag, record: message === null ? undefined : toRecord(message) };
  });
}

/** Reads a stream's creation time, sequences and size from its leader. */
export function readStreamInfo(bus: Bus, stream: string, tag: string): Promise<Outcome> {
  return readWithRetry(bus, async () => ({
    kind: "stream-info",
    tag,
    ...toStreamState(await leaderInfo(bus, bus.names.stream(stream))),
  }));
}

/** Converts a STREAM.INFO answer to the state that actors see. */
export function toStreamState(info: StreamInfo): StreamState {
  const created = creationTime(info);
  const restored = info.config.metadata?.[RESTORE_METADATA.sequence];
  return {
    createdUnixNs: unixNs(created),
    ...(created !== info.created && { restoredUnixMs: Date.parse(info.created) }),
    ...(restored !== undefined && { restoredSequence: Number(restored) }),
    // A stream that has never held a message reports 0.
    firstSequence: Math.max(1, info.state.first_seq),
    lastSequence: info.state.last_seq,
    size: { messages: info.state.messages, bytes: info.state.bytes },
  };
}

/** Parses an RFC 3339 time with up to nine fractional digits into Unix nanoseconds. */
export function unixNs(text: string): bigint {
  const match = /^(.*T[0-9:]+)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/.exec(text);
  const seconds = Date.parse(`${match?.[1]}${match?.[3]}`);
  if (match === null || Number.isNaN(seconds)) {
    throw new RangeError(`"${text}" is not an RFC 3339 time`);
  }
  return BigInt(seconds) * 1_000_000n + BigInt((match[2] ?? "").padEnd(9, "0"));
}

/** Turns an error of the client library into a failed outcome. */
export function failureOf(error: unknown): Outcome {
  const detail = messageOf(error);
  if (isDenied(error)) return failure("denied", detail);
  if (isStreamNotFound(error)) return failure("not-found", detail);
  return failure("unavailable", detail);
}

async function readWithRetry(
  bus: Bus,
  read: () => Promise<NonNullable<Extract<Outcome, { ok: true }>["message"]>>,
): Promise<Outcome> {
  for (let tries = 1; ; tries += 1) {
    await bus.whenConnected(CONNECT_MS);
    try {
      return { ok: true, message: await bus.rejectOnReconnect(read()) };
    } catch (error) {
      const outcome = failureOf(error);
      // An error response from the server is final. A lost response is retried.
      if (error instanceof JetStreamApiError || tries === ATTEMPTS) return outcome;
      if (!outcome.ok && outcome.code === "denied") return outcome;
      await new Promise((resolve) => setTimeout(resolve, RETRY_DELAY_MS * tries));
    }
  }
}

function toRecord(message: StoredMsg): StoredRecord {
  return {
    subject: message.subject,
    sequence: message.seq,
    payload: message.data,
    headers: fromWire(message.header),
    timeUnixMs: message.time.getTime(),
  };
}
