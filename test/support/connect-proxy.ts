import { once } from "node:events";
import { createServer, type RequestListener, request } from "node:http";
import { type AddressInfo, connect } from "node:net";

/** An HTTP proxy that leads every CONNECT and every plain request to the same port on loopback, whatever the name. */
export class ConnectProxy implements Disposable {
  /** The host of each request, and its Proxy-Authorization. */
  readonly requests: string[] = [];
  readonly #forward: RequestListener = (asked, answer) => {
    const { hostname, port, pathname, search } = new URL(asked.url ?? "");
    const { method, headers } = asked;
    this.requests.push(`${hostname} ${headers["proxy-authorization"] ?? ""}`.trim());
    const options = {
      host: "127.0.0.1",
      port,
      path: pathname + search,
      method,
      headers,
      agent: false,
    };
    const sent = request(options, (got) =>
      got.pipe(answer.writeHead(got.statusCode ?? 502, got.headers)),
    );
    asked.pipe(sent.on("error", () => answer.destroy()));
  };
  readonly #server = createServer(this.#forward).on("connect", ({ url = "", headers }, client) => {
    const { hostname, port } = new URL(`tcp://${url}`);
    this.requests.push(`${hostname} ${headers["proxy-authorization"] ?? ""}`.trim());
    const server = connect(Number(port), "127.0.0.1", () => {
      client.write("HTTP/1.1 200 OK\r\n\r\n");
      client.pipe(server).pipe(client);
    });
    server.on("error", () => client.end("HTTP/1.1 502 Bad Gateway\r\n\r\n"));
    client.on("error", () => server.destroy());
  });

  /** Returns the proxy's address and port. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    // The cast is safe: the server listens on a TCP port.
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  [Symbol.dispose](): void {
    this.#server.close();
  }
}
