import { once } from "node:events";
import { createServer } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { connect } from "./transport.ts";

describe("a connection attempt that times out", () => {
  it.each([
    ["never answers", ""],
    ["never completes the TLS handshake", 'INFO {"proto":1,"tls_required":true}\r\n'],
  ])("closes its socket if the server %s", async (_title, greeting) => {
    const closed = Promise.withResolvers<void>();
    const server = createServer((socket) => {
      socket.on("error", () => undefined).on("close", () => closed.resolve());
      socket.resume().write(greeting);
    });
    onTestFinished(() => void server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = server.address();
    if (address === null || typeof address === "string") throw new Error("the server has no port");

    const options = { servers: `127.0.0.1:${address.port}`, timeout: 200, reconnect: false };
    await expect(connect(options)).rejects.toThrow("timeout");
    // An open socket would keep the process alive.
    await expect(closed.promise).resolves.toBeUndefined();
  });
});
