import type { StoredRecord } from "../message.ts";
import { EffectFailed } from "./effect-failed.ts";
import { ask, type Task } from "./task.ts";

/** Sends a core NATS request and returns the payload of its answer. Throws EffectFailed. */
export function* request(
  subject: string,
  payload: Uint8Array,
  timeoutMs: number,
  trace?: string,
): Task<Uint8Array> {
  const what = { subject, payload, timeoutMs, trace };
  const answer = yield* ask((tag) => ({ kind: "request", tag, ...what }));
  if (answer.kind !== "response") throw new TypeError(`request was answered by ${answer.kind}`);
  return answer.payload;
}

/** Runs a task and returns its result. Returns an EffectFailed instead of throwing it. */
export function* attempt<Result>(task: Task<Result>): Task<Result | EffectFailed> {
  try {
    return yield* task;
  } catch (error) {
    if (error instanceof EffectFailed) return error;
    throw error;
  }
}

/** Reads the last message of a subject from the stream's leader. */
export function* readLast(stream: string, subject: string): Task<StoredRecord | undefined> {
  const answer = yield* ask((tag) => ({ kind: "read-last", tag, stream, subject }));
  return answer.kind === "read" ? answer.record : undefined;
}

/** Reads the message at one sequence from the stream's leader. */
export function* readAt(stream: string, sequence: number): Task<StoredRecord | undefined> {
  const answer = yield* ask((tag) => ({ kind: "read-at", tag, stream, sequence }));
  return answer.kind === "read" ? answer.record : undefined;
}

/** A stream's creation time, sequence range and size. */
export interface StreamState {
  readonly createdUnixNs: bigint;
  /** When the stream was restored from an archive. `createdUnixNs` is then its original's. */
  readonly restoredUnixMs?: number;
  /** The last sequence that the restore brought. Absent if the restore did not record it. */
  readonly restoredSequence?: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
  /** The stream's current size. */
  readonly size?: { readonly messages: number; readonly bytes: number };
}

/** Asks for a stream's creation time, sequences and size. */
export function* streamState(stream: string): Task<StreamState> {
  const answer = yield* ask((tag) => ({ kind: "stream-info", tag, stream }));
  if (answer.kind !== "stream-info") {
    throw new TypeError(`stream-info was answered by ${answer.kind}`);
  }
  return answer;
}
