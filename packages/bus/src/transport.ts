import { once } from "node:events";
import type { Socket } from "node:net";
import {
  type ConnectionOptions,
  MsgHdrsImpl,
  type NatsConnection,
  NatsConnectionImpl,
  setTransportFactory,
} from "@nats-io/nats-core/internal";
import { NodeTransport, nodeResolveHost } from "@nats-io/transport-node/lib/node_transport.js";
import { dial } from "./dial.ts";
import { decodeHeaders } from "./driver/headers.ts";

/**
 * Connects like the NATS client's own `connect`, but with its header decoder and its transport
 * replaced. See docs/adr/0012-two-parts-of-the-nats-client.md.
 */
export async function connect(options: ConnectionOptions): Promise<NatsConnection> {
  MsgHdrsImpl.decode = decodeHeaders;
  setTransportFactory({ factory: () => new CoalescingTransport(), dnsResolveFn: nodeResolveHost });
  // The first attempt ends when every known server has failed. The servers of a cluster announce each
  // other before they refuse credentials, so that list must not grow until the login has succeeded.
  const connection = await NatsConnectionImpl.connect({ ...options, ignoreClusterUpdates: true });
  if (!options.ignoreClusterUpdates && connection instanceof NatsConnectionImpl) {
    const { protocol } = connection;
    protocol.options.ignoreClusterUpdates = false;
    if (protocol.info) protocol.servers.update(protocol.info);
  }
  return connection;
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

  /** Also ends an unfinished handshake, whose socket the library would leave open. */
  override close(error?: Error): Promise<void> {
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
