import {
  type ConnectionOptions,
  MsgHdrsImpl,
  type NatsConnection,
  NatsConnectionImpl,
  setTransportFactory,
} from "@nats-io/nats-core/internal";
import { NodeTransport, nodeResolveHost } from "@nats-io/transport-node/lib/node_transport.js";
import { decodeHeaders } from "./driver/headers.ts";

/**
 * Connects as the client library does, with two parts of it replaced:
 * docs/adr/0012-two-parts-of-the-nats-client.md.
 */
export function connect(options: ConnectionOptions): Promise<NatsConnection> {
  MsgHdrsImpl.decode = decodeHeaders;
  setTransportFactory({ factory: () => new GatheringTransport(), dnsResolveFn: nodeResolveHost });
  return NatsConnectionImpl.connect(options);
}

/**
 * Hands on what came in one turn of the event loop as one piece. A server writes small messages in TLS
 * records that are small, too; each would wake the parser, which puts a message that is cut together byte by byte.
 */
class GatheringTransport extends NodeTransport {
  #records: Uint8Array[] = [];

  override setupHandlers(): void {
    super.setupHandlers();
    const handOn = () => this.#handOn();
    this.socket.removeAllListeners("data");
    this.socket.on("data", (record: Uint8Array) => {
      if (this.#records.push(record) === 1) setImmediate(handOn);
    });
    // A server's last words say why it hangs up.
    this.socket.prependListener("end", handOn);
    this.socket.prependListener("error", handOn);
  }

  #handOn(): void {
    const records = this.#records;
    this.#records = [];
    // By now the parser may be that of the next connection.
    if (records.length === 0 || this.isClosed) return;
    const { buffer, byteOffset, length } = Buffer.concat(records);
    // No Buffer, whose `slice` does not copy: whoever kept a message would keep all that came with it.
    this.yields.push(new Uint8Array(buffer, byteOffset, length));
    this.signal.resolve();
  }
}
