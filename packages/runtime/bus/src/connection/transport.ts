import { once } from "node:events";
import type { Socket } from "node:net";
import {
  type ConnectionOptions,
  MsgHdrsImpl,
  type NatsConnection,
  NatsConnectionImpl,
  setTransportFactory,
  TimeoutError,
} from "@nats-io/nats-core/internal";
import { NodeTransport, nodeResolveHost } from "@nats-io/transport-node/lib/node_transport.js";
import { decodeHeaders } from "../driver/headers.ts";
import { isCutOff } from "./cluster-info.ts";
import type { ConnectRetry } from "./connect-retry.ts";
import { dial } from "./dial.ts";

/** The library has one timeout error, whether or not the server accepted the TCP connection. */
const loginTimeouts = new WeakSet<Error>();

/** True if an attempt failed because the server accepted the connection but was too slow to log in. */
export function isLoginTimeout(error: unknown): boolean {
  return error instanceof Error && loginTimeouts.has(error);
}

/**
 * Connects like the NATS client's own `connect`, but with its header decoder and its transport
 * replaced. No option of nats.js 3.5 changes these behaviours:
 *
 * - It throws on a malformed header, which stops the read loop. Any host could thus cut off a gateway.
 * - If a cluster refuses its credentials, it tries the announced servers without a pause or an end.
 * - Every attempt has the same timeout, so a fleet that overloads a server would never log in.
 * - It forgets the servers that a cut-off server no longer announces.
 *
 * This uses the library's internals, so its version is pinned. test/resilience/hostile/messages.test.ts
 * fails if the library stops calling our decoder.
 */
export async function connect(options: ConnectionOptions): Promise<NatsConnection> {
  MsgHdrsImpl.decode = decodeHeaders;
  setTransportFactory({ factory: () => new CoalescingTransport(), dnsResolveFn: nodeResolveHost });
  // The library's own option would also hide the announced servers from `isCutOff`.
  const connection = await NatsConnectionImpl.connect({ ...options, ignoreClusterUpdates: false });
  if (!(connection instanceof NatsConnectionImpl)) return connection;
  const { servers } = connection.protocol;
  const update = servers.update.bind(servers);
  const { info } = connection;
  if (options.ignoreClusterUpdates && info) update({ ...info, connect_urls: [] });
  // The library forgets the servers that are no longer announced, which a cut-off server's clients need.
  servers.update = (announced, isEncrypted) =>
    options.ignoreClusterUpdates || isCutOff(announced)
      ? { added: [], deleted: [] }
      : update(announced, isEncrypted);
  // A server announces its cluster right after the login (`processPing` in its server/client.go).
  if (info?.cluster && info.connect_urls === undefined)
    await connection.flush().catch(() => undefined);
  return connection;
}

/**
 * Paces the reconnects of an established connection. The library asks for the delay several times
 * between two attempts, and counts it from the start of each server's own last attempt. A server that
 * has not been tried lately is therefore tried at once.
 */
export function paceReconnects(
  connection: NatsConnection,
  retry: ConnectRetry,
  onFailedAttempt?: (error: unknown) => void,
): void {
  if (!(connection instanceof NatsConnectionImpl)) return;
  const { protocol } = connection;
  let last: CoalescingTransport | undefined;
  let delayMs = 0;
  let pauseEndsMs = 0;
  protocol.options.reconnectDelayHandler = () => {
    // Each attempt has a transport of its own.
    const { transport, server } = protocol;
    if (transport === last || !(transport instanceof CoalescingTransport)) return delayMs;
    last = transport;
    const wasLoggedIn = server.reconnects === 0;
    const hasTimedOut = isLoginTimeout(transport.failure);
    if (wasLoggedIn) {
      retry.reset();
      tryLast(protocol);
    } else {
      onFailedAttempt?.(transport.failure);
      // Another server's refusal must not end the pause for an overloaded one.
      if (!hasTimedOut && Date.now() < pauseEndsMs) return delayMs;
    }
    const { pauseMs, timeoutMs } = retry.next(hasTimedOut);
    protocol.options.timeout = timeoutMs;
    pauseEndsMs = hasTimedOut ? Date.now() + pauseMs : 0;
    delayMs = hasTimedOut ? pauseEndsMs - server.lastConnect : pauseMs;
    return delayMs;
  };
}

/** Moves the lost server to the end of the list. The library would try it first, for a whole timeout. */
function tryLast({ servers, server, info }: NatsConnectionImpl["protocol"]): void {
  const alias = isCutOff(info) ? info?.connect_urls?.[0] : undefined;
  const rank = ({ listen }: typeof server) => Number(listen === server.listen || listen === alias);
  servers.getServers().sort((a, b) => rank(a) - rank(b));
}

/** Returns the socket of a connection that `connect` made, or undefined while it has none. */
export function socketOf(connection: NatsConnection): Socket | undefined {
  const transport =
    connection instanceof NatsConnectionImpl ? connection.protocol.transport : undefined;
  return transport instanceof CoalescingTransport ? transport.socket : undefined;
}

/**
 * A transport that coalesces all data received in one event loop turn into one chunk. The server
 * writes small messages in small TLS records. Each record would otherwise wake the parser, which
 * reassembles a split message byte by byte.
 */
class CoalescingTransport extends NodeTransport {
  #records: Uint8Array[] = [];
  #dialling: Socket | undefined;
  /** The first error with which the library closed this transport. */
  failure: Error | undefined;
  /**
   * Makes the library ignore the servers that are announced before the login, as it does with TLS. The first
   * attempt ends when every known server has failed, so that list must not grow until one has accepted it.
   */
  override tlsUpgraded = true;

  /** Also ends an unfinished handshake, whose socket the library would leave open. */
  override close(error?: Error): Promise<void> {
    this.failure ??= error;
    if (error instanceof TimeoutError && this.socket !== undefined) loginTimeouts.add(error);
    if (!this.connected) {
      this.#dialling?.destroy(new Error("the connection attempt was abandoned"));
      this.socket?.destroy();
    }
    return super.close(error);
  }

  override async dial(server: { hostname: string; port: number }): Promise<Socket> {
    const socket = dial(server.hostname, server.port);
    this.#dialling = socket;
    try {
      await once(socket, "connect");
      return socket;
    } finally {
      this.#dialling = undefined;
    }
  }

  override setupHandlers(): void {
    super.setupHandlers();
    const handOn = () => this.#flushRecords();
    this.socket.removeAllListeners("data");
    this.socket.on("data", (record: Uint8Array) => {
      if (this.#records.push(record) === 1) setImmediate(handOn);
    });
    // Flush before the socket ends: the server's last message says why it disconnects.
    this.socket.prependListener("end", handOn);
    this.socket.prependListener("error", handOn);
  }

  #flushRecords(): void {
    const records = this.#records;
    this.#records = [];
    // After a close, the parser may already belong to the next connection.
    if (records.length === 0 || this.isClosed) return;
    const { buffer, byteOffset, length } = Buffer.concat(records);
    // Pass a Uint8Array, because `Buffer.slice` does not copy: keeping one message would retain the
    // whole chunk.
    this.yields.push(new Uint8Array(buffer, byteOffset, length));
    this.signal.resolve();
  }
}
