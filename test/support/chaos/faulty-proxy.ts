import { readFile } from "node:fs/promises";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { connect as connectSafely, TLSSocket } from "node:tls";
import { SERVER_NAME } from "@ringwall/keys";
import { testKeys } from "@ringwall/testkit";
import { Frames } from "./frames.ts";

/** A proxied connection: the client's socket and the matching socket to the server. */
interface Link {
  readonly client: Socket;
  readonly upstream: Socket;
}

/** The server's TLS certificate and private key. */
interface Certificate {
  readonly cert: Buffer;
  readonly key: Buffer;
}

/**
 * A fault-injecting proxy in front of a NATS server on 127.0.0.1. It can drop replies or writes,
 * stall all traffic, or cut and refuse connections. It terminates TLS with the test server's
 * certificate so that it can read the protocol.
 */
export class FaultyProxy {
  readonly #server: Server;
  readonly #target: number;
  readonly #certificate: Certificate;
  readonly #links = new Set<Link>();
  readonly #drops = new Map<string, number>();
  #writeLimit: { prefix: string; count: number } | undefined;
  #refusing = false;
  #paused = false;
  #dropped = 0;

  private constructor(target: number, certificate: Certificate) {
    this.#target = target;
    this.#certificate = certificate;
    this.#server = createServer((client) => this.#take(client));
  }

  /** Starts a proxy for the server on port `target`. */
  static async start(target: number): Promise<FaultyProxy> {
    const folder = join(await testKeys(), "nats");
    const [cert, key] = await Promise.all([
      readFile(join(folder, "server.pem")),
      readFile(join(folder, "server.key")),
    ]);
    const proxy = new FaultyProxy(target, { cert, key });
    await new Promise<void>((resolve) => proxy.#server.listen(0, "127.0.0.1", resolve));
    return proxy;
  }

  get url(): string {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the proxy is closed");
    return `nats://127.0.0.1:${address.port}`;
  }

  /** Number of replies and writes dropped so far. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Drops a stream's next `count` publish acknowledgements. The records are still stored. */
  loseAcks(stream: string, count: number): void {
    this.#drops.set(stream, count);
  }

  /** Drops the writes to subjects that begin with `prefix`, except the first `count`. */
  limitWrites(prefix: string, count: number): void {
    this.#writeLimit = { prefix, count };
  }

  /** Stops forwarding in both directions and keeps connections open. */
  pause(): void {
    this.#paused = true;
    for (const { client, upstream } of this.#links) {
      client.pause();
      upstream.pause();
    }
  }

  /** Resumes forwarding. */
  resume(): void {
    this.#paused = false;
    for (const { client, upstream } of this.#links) {
      client.resume();
      upstream.resume();
    }
  }

  /** Cuts every connection and refuses new ones. */
  cut(): void {
    this.#refusing = true;
    for (const { client } of this.#links) client.destroy();
  }

  /** Accepts connections again after `cut`. */
  fix(): void {
    this.#refusing = false;
  }

  async close(): Promise<void> {
    this.cut();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #take(client: Socket): void {
    if (this.#refusing) {
      client.destroy();
      return;
    }
    const upstream = connect(this.#target, "127.0.0.1");
    for (const socket of [client, upstream]) {
      socket.setNoDelay(true);
      socket.on("error", () => undefined);
      socket.on("close", () => {
        client.destroy();
        upstream.destroy();
      });
    }
    // NATS sends its greeting in clear text and then switches to TLS.
    upstream.once("data", (greeting: Buffer) => {
      upstream.pause();
      client.write(greeting);
      this.#carry({
        client: new TLSSocket(client, { isServer: true, ...this.#certificate }),
        upstream: connectSafely({
          socket: upstream,
          servername: SERVER_NAME,
          rejectUnauthorized: false,
        }),
      });
    });
  }

  #carry(link: Link): void {
    const { client, upstream } = link;
    this.#links.add(link);
    for (const socket of [client, upstream]) {
      socket.on("error", () => undefined);
      socket.on("close", () => {
        this.#links.delete(link);
        client.destroy();
        upstream.destroy();
      });
    }
    const frames = new Frames((frame) => !this.#loses(frame));
    const writes = new Frames((frame) => !this.#losesWrite(frame));
    carry(client, upstream, (bytes) => writes.pass(bytes));
    carry(upstream, client, (bytes) => frames.pass(bytes));
    if (this.#paused) {
      client.pause();
      upstream.pause();
    }
  }

  #losesWrite(frame: Buffer): boolean {
    const limit = this.#writeLimit;
    if (limit === undefined) return false;
    const subject = /^H?PUB (\S+)/.exec(frame.toString("latin1", 0, 512))?.[1];
    if (!subject?.startsWith(limit.prefix)) return false;
    limit.count -= 1;
    if (limit.count >= 0) return false;
    this.#dropped += 1;
    return true;
  }

  #loses(frame: Buffer): boolean {
    if (this.#drops.size === 0 || !/^H?MSG /.test(frame.toString("latin1", 0, 5))) return false;
    const text = frame.toString("latin1", 0, Math.min(frame.length, 512));
    const stream = /\{"stream":"([^"]+)",(?:\s*"domain":"[^"]*",)?\s*"seq":/.exec(text)?.[1] ?? "";
    const left = this.#drops.get(stream) ?? 0;
    if (left === 0) return false;
    this.#drops.set(stream, left - 1);
    this.#dropped += 1;
    return true;
  }
}

/** Forwards bytes in one direction, with backpressure. */
function carry(from: Socket, to: Socket, change: (bytes: Buffer) => Buffer): void {
  from.on("data", (bytes: Buffer) => {
    const passed = change(bytes);
    if (passed.length > 0 && !to.write(passed)) {
      from.pause();
      to.once("drain", () => from.resume());
    }
  });
}
