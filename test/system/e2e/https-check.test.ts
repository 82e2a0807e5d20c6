import { once } from "node:events";
import { readFile } from "node:fs/promises";
import {
  type AddressInfo,
  createServer as createPlainServer,
  type Server,
  type Socket,
} from "node:net";
import { join } from "node:path";
import { createServer } from "node:tls";
import { testKeys } from "@ringwall/testkit";
import { expect, it, onTestFinished, vi } from "vitest";
import { probe } from "../../../packages/host/agent/src/endpoint/probe.ts";

const address = "127.0.0.1";
const timeoutMs = 1500;

/** Probes a server that calls `answer` for its first data. No client trusts its certificate's issuer. */
async function probeServer(isTls: boolean, answer: (socket: Socket, request: string) => void) {
  const read = async (file: string) => readFile(join(await testKeys(), "nats", file));
  const accept = (socket: Socket) =>
    socket.on("error", () => undefined).once("data", (data) => answer(socket, String(data)));
  const server: Server = isTls
    ? createServer({ cert: await read("server.pem"), key: await read("server.key") }, accept)
    : createPlainServer(accept);
  await once(server.listen(0, address), "listening");
  // Time stands still, so that a busy machine cannot make a probe time out.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const failure = await probe({
    check: { kind: "https", path: "/primary" },
    address,
    port,
    timeoutMs,
  });
  return failure?.reason;
}

it.each([
  ["HTTP/1.1 204 No Content\r\n\r\n", undefined],
  ["HTTP/1.1 503 Standby\r\nContent-Length: 0\r\n\r\n", "HTTP status 503"],
  ["HTTP/1.1 302 Found\r\nLocation: /other\r\nContent-Length: 0\r\n\r\n", "HTTP status 302"],
  ["", "connection closed without an answer"],
  [`HTTP/1.1 200 OK\r\nA: ${"a".repeat(20_000)}\r\n\r\n`, "headers over 16 KiB"],
])("an HTTPS check evaluates the answer to one request (%#)", async (answer, failure) => {
  const requests: string[] = [];
  const result = await probeServer(true, (socket, request) => {
    requests.push(request);
    socket.end(answer);
  });
  expect(result).toBe(failure);
  expect(requests).toEqual([expect.stringMatching(/^GET \/primary HTTP/)]);
});

it("an HTTPS check fails on a server without TLS", async () => {
  const result = await probeServer(false, (socket) => socket.end("HTTP/1.1 200 OK\r\n\r\n"));
  expect(result).toBe("TLS handshake failed");
});

it("an HTTPS check gives up on a handshake that never ends", async () => {
  const result = await probeServer(false, () => vi.advanceTimersByTime(timeoutMs));
  expect(result).toBe("no answer in 1500 ms");
});

it("an HTTPS check closes the connection to a server whose body never ends", async () => {
  let closed: Promise<unknown> | undefined;
  const result = await probeServer(true, (socket) => {
    closed = new Promise((resolve) => socket.once("close", resolve));
    const write = () => socket.write("a".repeat(8192), (error) => error ?? setImmediate(write));
    socket.write("HTTP/1.1 200 OK\r\n\r\n", write);
  });
  expect(result).toBeUndefined();
  await expect(closed).resolves.toBeDefined();
});
