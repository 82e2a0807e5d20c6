import { readFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { connect as connectTls, TLSSocket } from "node:tls";

/** What the proxy does with a request: forward it, hold it until `release`, or drop it. */
export type Verdict = "pass" | "hold" | "drop";

const REQUEST = /(?:^|\r\n)H?PUB ([^ \r]+\.api\.[^ \r]+) /g;

/**
 * A proxy in front of the NATS server that can hold or drop a client's API requests. `judge` is
 * called with each request's subject, in order.
 */
export class HeldProxy implements AsyncDisposable {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #holding = false;
  #release: () => void = () => undefined;
  readonly #released = new Promise<void>((resolve) => {
    this.#release = resolve;
  });

  private constructor(server: Server) {
    this.#server = server;
  }

  /**
   * Starts a proxy for the server on `port`. `keys` is the directory with the server's TLS key and
   * certificate.
   */
  static async start(
    port: number,
    keys: string,
    judge: (subject: string) => Verdict,
  ): Promise<HeldProxy> {
    const cert = readFileSync(join(keys, "server.pem"));
    const key = readFileSync(join(keys, "server.key"));
    const server = createServer((client) => {
      const plain = connect(port, "127.0.0.1");
      proxy.#keep(client, plain);
      // NATS sends its greeting in clear text and then switches to TLS.
      plain.once("data", (greeting) => {
        const upstream = connectTls({ socket: plain, rejectUnauthorized: false });
        client.write(greeting);
        const inner = new TLSSocket(client, { isServer: true, cert, key });
        proxy.#keep(inner, upstream);
        proxy.#serve(inner, upstream, judge);
      });
    });
    const proxy = new HeldProxy(server);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return proxy;
  }

  /** URL for the client. */
  get url(): string {
    const address = this.#server.address();
    const port = typeof address === "object" ? address?.port : undefined;
    return `nats://127.0.0.1:${port}`;
  }

  /** True once a request has been held. */
  get isHolding(): boolean {
    return this.#holding;
  }

  /** Forwards held requests and stops holding. */
  release(): void {
    this.#release();
  }

  #keep(...pair: readonly Socket[]): void {
    for (const socket of pair) {
      this.#sockets.add(socket);
      socket.on("error", () => undefined);
      socket.on("close", () => {
        for (const each of pair) each.destroy();
      });
    }
  }

  #serve(client: Socket, upstream: Socket, judge: (subject: string) => Verdict): void {
    upstream.pipe(client);
    let sending = Promise.resolve();
    client.on("data", (chunk: Buffer) => {
      sending = sending.then(async () => {
        const verdicts = [...chunk.toString("latin1").matchAll(REQUEST)].map(([, subject = ""]) =>
          judge(subject),
        );
        if (verdicts.includes("drop")) return;
        if (verdicts.includes("hold")) {
          this.#holding = true;
          await this.#released;
        }
        upstream.write(chunk);
      });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
