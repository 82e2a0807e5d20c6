import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import type { V1Secret } from "@kubernetes/client-node";
import { type WebSocket, WebSocketServer } from "ws";

const NATS_POD = {
  metadata: { name: "nats-0" },
  status: { conditions: [{ type: "Ready", status: "True" }] },
};

/** The namespace `ringwall` of an API server: its labels, its Secrets and one NATS pod. */
export class MockApiServer implements Disposable {
  readonly secrets: Map<string, V1Secret> = new Map();
  readonly labels: Record<string, string> = {};
  /** The status and body for other requests, by a key such as `GET /api/v1/nodes`. */
  readonly answers: Map<string, [number, object]> = new Map();
  /** How many more Secrets can be created. */
  quota: number = Number.POSITIVE_INFINITY;
  mayForward = true;
  lastAuthorization: string | undefined;
  readonly #server = createServer(async (request, response) => {
    const [status, body] = await this.#answer(request);
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  });
  readonly #forwards = new WebSocketServer({
    server: this.#server,
    verifyClient: (_client, done) => done(this.mayForward, 403),
  });

  /** Forwards the pod's port to `natsPort` on loopback. Returns a kubeconfig with the context `a/b:c`. */
  async listen(natsPort: number): Promise<string> {
    this.#forwards.on("connection", (stream) => forward(stream, natsPort));
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    // The cast is safe: the server listens on a TCP port.
    const server = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return JSON.stringify({
      "current-context": "a/b:c",
      contexts: [{ name: "a/b:c", context: { cluster: "mock", user: "mock" } }],
      clusters: [{ name: "mock", cluster: { server, "insecure-skip-tls-verify": true } }],
      users: [{ name: "mock", user: {} }],
    });
  }

  cutForwards(): void {
    for (const stream of this.#forwards.clients) stream.terminate();
  }

  [Symbol.dispose](): void {
    this.cutForwards();
    this.#server.close().closeAllConnections();
  }

  async #answer(request: IncomingMessage): Promise<[number, object]> {
    this.lastAuthorization = request.headers.authorization;
    const path = request.url?.split("?")[0]?.replace("/api/v1/namespaces/ringwall", "") ?? "";
    const body = JSON.parse((await text(request)) || "{}");
    const answer = this.answers.get(`${request.method} ${path}`);
    if (answer !== undefined) return answer;
    if (path === "")
      return [200, { metadata: { labels: Object.assign(this.labels, body.metadata?.labels) } }];
    if (path === "/pods") return [200, { items: [NATS_POD] }];
    if (request.method === "GET") {
      const secret = this.secrets.get(path.replace("/secrets/", ""));
      return secret === undefined ? [404, { message: "not found" }] : [200, secret];
    }
    if (this.secrets.has(body.metadata.name)) return [409, { message: "already exists" }];
    if (this.quota-- <= 0) return [403, { message: "exceeded quota" }];
    this.secrets.set(body.metadata.name, body);
    return [201, body];
  }
}

/** Each message starts with its channel, and each channel with the port 4222 in little-endian. */
function forward(stream: WebSocket, port: number): void {
  for (const channel of [0, 1]) stream.send(Buffer.of(channel, 0x7e, 0x10));
  const socket = connect(port, "127.0.0.1");
  socket.on("data", (data: Buffer) => stream.send(Buffer.concat([Buffer.of(0), data])));
  socket.on("error", () => {}).on("close", () => stream.close());
  stream.on("message", (data: Buffer) => data[0] === 0 && socket.write(data.subarray(1)));
  stream.on("close", () => socket.destroy());
}
