import { jetstreamManager, type StreamState } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/nats-core";
import { messageOf } from "@ringwall/basics";
import { streamSettings } from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import { connect } from "../connection/transport.ts";
import { BusError } from "../errors.ts";
import { callStreamApi, creationTime, restoreStream } from "./restore-stream.ts";

const REQUEST_TIMEOUT_MS = 30_000;
const PING_TIMEOUT_MS = 1_000;
const CHUNK_BYTES = 128 * 1024;

/** Options of `copyStreams`. */
export interface CopyOptions {
  /** URL of the source server, with `user:password@` if it needs them. */
  readonly from: string;
  readonly dryRun: boolean;
}

/** The stream names that `copyStreams` copied (or would copy), and those already copied. */
export interface CopiedStreams {
  readonly copied: readonly string[];
  readonly present: readonly string[];
}

/**
 * Copies a control plane's file streams from another NATS with JetStream's snapshot and restore
 * API, which keeps sequences and timestamps. The source is only read. Streams that an earlier run
 * copied are skipped. Throws BusError.
 */
export async function copyStreams(target: Bus, options: CopyOptions): Promise<CopiedStreams> {
  const source = await connectSource(options.from);
  try {
    const [from, to] = await Promise.all([readStates(source), readStates(target.nc)]);
    // CONFIG goes last: without it, a partial copy is held and sends nothing to hosts.
    const streams = [...streamSettings(target.names).values()]
      .filter(({ name, storage }) => storage === "file" && from.has(name))
      .map(({ name }) => name)
      .reverse();
    if (streams.length === 0) {
      throw new BusError(
        "copy-refused",
        `the source NATS server has no streams with the prefix "${target.names.prefix}"`,
      );
    }
    await Promise.all([checkIdle(source, "source"), checkIdle(target.nc, "target")]);
    const present = streams.filter((name) => to.has(name));
    const different = present.filter((name) => !isSameState(from.get(name), to.get(name)));
    if (different.length > 0) {
      throw new BusError(
        "copy-refused",
        `the target NATS server already has different streams: ${different.join(", ")}`,
      );
    }
    const copied = streams.filter((name) => !to.has(name));
    for (const name of options.dryRun ? [] : copied) await copyStream(source, target.nc, name);
    return { copied, present };
  } finally {
    await source.close();
  }
}

async function connectSource(from: string): Promise<NatsConnection> {
  const url = URL.parse(from);
  if (url === null || url.hostname === "" || !["nats:", "tls:"].includes(url.protocol)) {
    throw new BusError(
      "invalid-option",
      "write the source NATS URL as nats://user:password@host:4222",
    );
  }
  try {
    const login = {
      user: decodeURIComponent(url.username),
      pass: decodeURIComponent(url.password),
    };
    return await connect({
      servers: url.host,
      reconnect: false,
      ...(login.user === "" ? {} : login),
      ...(url.protocol === "tls:" ? { tls: {} } : {}),
    });
  } catch (error) {
    const reason = messageOf(error);
    const code = /authorization/i.test(reason) ? "denied" : "unreachable";
    throw new BusError(code, `can't connect to the source NATS server at ${url.host}: ${reason}`, {
      cause: error,
    });
  }
}

async function readStates(nc: NatsConnection): Promise<Map<string, StreamState>> {
  const manager = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS });
  const states = new Map<string, StreamState>();
  for await (const { config, state } of manager.streams.list()) states.set(config.name, state);
  return states;
}

/** A running service would write to streams that have already been copied. */
async function checkIdle(nc: NatsConnection, side: string): Promise<void> {
  const answer = await nc.request("$SRV.PING", "", { timeout: PING_TIMEOUT_MS }).catch(() => null);
  if (answer !== null)
    throw new BusError("copy-refused", `services are still running on the ${side}`);
}

function isSameState(one: StreamState | undefined, other: StreamState | undefined): boolean {
  if (one === undefined || other === undefined) return false;
  const sameTime = one.messages === 0 || one.last_ts === other.last_ts;
  return one.messages === other.messages && one.last_seq === other.last_seq && sameTime;
}

async function copyStream(source: NatsConnection, target: NatsConnection, name: string) {
  const info = await callStreamApi(source, `$JS.API.STREAM.INFO.${name}`, {});
  const inbox = `_INBOX.snapshot.${crypto.randomUUID()}`;
  const messages = source.subscribe(inbox);
  const { config, state } = await callStreamApi(source, `$JS.API.STREAM.SNAPSHOT.${name}`, {
    deliver_subject: inbox,
    no_consumers: true,
    chunk_size: CHUNK_BYTES,
  });
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of messages) {
      if (chunk.data.length === 0) {
        if ((chunk.headers?.code ?? 0) < 300) return;
        throw new BusError("topology", `snapshot of ${name} failed: ${chunk.headers?.description}`);
      }
      yield chunk.data;
      // The source sends more chunks only as earlier ones are acknowledged.
      chunk.respond();
    }
    throw new BusError(
      "unreachable",
      `lost the connection to the source NATS server while copying ${name}`,
    );
  }
  const copy = await restoreStream(
    target,
    { config, state, created: creationTime(info) },
    chunks(),
  );
  if (!isSameState(state, copy)) {
    throw new BusError("copy-refused", `the copy of stream ${name} differs from the original`);
  }
}
