import { setTimeout as delay } from "node:timers/promises";
import type { StreamConfig, StreamInfo, StreamState } from "@nats-io/jetstream";
import { type Msg, type NatsConnection, RequestError } from "@nats-io/nats-core";
import { RESTORE_METADATA } from "@ringwall/streams";
import { BusError } from "../errors.ts";

const REQUEST_TIMEOUT_MS = 30_000;
/** Before 2.15, the server unpacks the whole stream before it answers the last chunk. */
const RESTORE_TIMEOUT_MS = 3_600_000;
/** The server abandons an upload that is idle for this long. */
const UPLOAD_IDLE_MS = 5000;
const RETRY_MS = 20;

type ApiResponse = StreamInfo & {
  readonly error?: { readonly description: string };
  readonly deliver_subject: string;
};

interface RestoredStream {
  readonly config: Pick<StreamConfig, "name" | "metadata">;
  readonly state: Pick<StreamState, "first_seq" | "last_seq">;
  /** The original stream's `creationTime`. */
  readonly created: string;
}

/** Returns the RFC 3339 creation time of a stream, or of its original if it was restored. */
export function creationTime(info: StreamInfo): string {
  return info.config.metadata?.[RESTORE_METADATA.created] ?? info.created;
}

/** Creates a stream from the chunks of a JetStream snapshot, and returns its state. */
export async function restoreStream(
  nc: NatsConnection,
  { config, state, created }: RestoredStream,
  chunks: AsyncIterable<Uint8Array>,
): Promise<StreamState> {
  const action = `restore of ${config.name}`;
  const metadata = {
    ...config.metadata,
    [RESTORE_METADATA.created]: created,
    [RESTORE_METADATA.sequence]: String(state.last_seq),
  };
  const { deliver_subject: subject } = await callStreamApi(
    nc,
    `$JS.API.STREAM.RESTORE.${config.name}`,
    {
      config: { ...config, metadata },
      state,
    },
  );
  for await (const chunk of chunks) {
    const answer = await sendChunk(nc, subject, chunk);
    if (answer.data.length > 0) readResponse(action, answer);
  }
  return readResponse(action, await nc.request(subject, "", { timeout: RESTORE_TIMEOUT_MS })).state;
}

/**
 * In a cluster, the upload's subject can reach the client before its subscription reaches the client's
 * server. Nobody has received a chunk that found no responders, so it is safe to send it again.
 */
async function sendChunk(nc: NatsConnection, subject: string, chunk: Uint8Array): Promise<Msg> {
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    try {
      return await nc.request(subject, chunk, { timeout: REQUEST_TIMEOUT_MS });
    } catch (error) {
      const isUndelivered = error instanceof RequestError && error.isNoResponders();
      if (!isUndelivered || waitedMs >= UPLOAD_IDLE_MS) throw error;
      await delay(RETRY_MS);
    }
  }
}

/** Calls JetStream's API directly, because the client library has no snapshot or restore. */
export async function callStreamApi(
  nc: NatsConnection,
  subject: string,
  body: object,
): Promise<ApiResponse> {
  const answer = await nc.request(subject, JSON.stringify(body), { timeout: REQUEST_TIMEOUT_MS });
  return readResponse(subject, answer);
}

function readResponse(action: string, message: Msg): ApiResponse {
  const response = message.json<ApiResponse>();
  if (response.error === undefined) return response;
  throw new BusError("topology", `${action} failed: ${response.error.description}`);
}
