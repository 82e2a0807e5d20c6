import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { type ProbeTarget, probe as probeWith } from "./probe.ts";

const HTTP = { kind: "http", path: "/healthz" } as const;
const address = "127.0.0.1";
const timeoutMs = 1500;
const probe = async (target: Omit<ProbeTarget, "timeoutMs">) =>
  (await probeWith({ ...target, timeoutMs }))?.reason;

/** Starts a server that calls `answer` for each request. */
async function serve(answer: (socket: Socket, request: string) => void): Promise<number> {
  const server = createServer((socket) => {
    socket.on("error", () => undefined).once("data", (data) => answer(socket, String(data)));
  });
  await once(server.listen(0, address), "listening");
  // Time stands still, so that a busy machine cannot make a probe time out.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

it.each([
  ["HTTP/1.1 204 No Content\r\n\r\n", undefined],
  ["HTTP/1.1 503 secret\r\nContent-Length: 0\r\n\r\n", "HTTP status 503"],
  ["HTTP/1.1 302 Found\r\nLocation: /other\r\nContent-Length: 0\r\n\r\n", "HTTP status 302"],
  ["SSH-2.0-OpenSSH\r\n", "not an HTTP answer"],
  ["", "connection closed without an answer"],
  [`HTTP/1.1 200 OK\r\nA: ${"a".repeat(20_000)}\r\n\r\n`, "headers over 16 KiB"],
])("judges an answer with one request (%#)", async (answer, failure) => {
  const requests: string[] = [];
  const port = await serve((socket, request) => {
    requests.push(request);
    socket.end(answer);
  });
  expect(await probe({ check: HTTP, address, port })).toBe(failure);
  expect(requests).toEqual([expect.stringMatching(/^GET \/healthz HTTP/)]);
  expect(await probe({ check: { kind: "tcp" }, address, port })).toBeUndefined();
});

it("gives up on a server that does not answer", async () => {
  const port = await serve(() => vi.advanceTimersByTime(timeoutMs));
  expect(await probe({ check: HTTP, address, port })).toBe("no answer in 1500 ms");
});

it("closes the connection to a server whose body never ends", async () => {
  let closed: Promise<unknown> | undefined;
  const port = await serve((socket) => {
    closed = new Promise((resolve) => socket.once("close", resolve));
    const write = () => socket.write("a".repeat(8192), (error) => error ?? setImmediate(write));
    socket.write("HTTP/1.1 200 OK\r\n\r\n", write);
  });
  expect(await probe({ check: HTTP, address, port })).toBeUndefined();
  await expect(closed).resolves.toBeDefined();
});

const TEXT = { kind: "tcp", send: "AUTH secret\r\n", expect: "role:master" } as const;
const WRONG = { reason: "the answer lacks the expected text", isAnswer: true };

it.each<[string, (socket: Socket) => void, object | undefined]>([
  ["the text", (socket) => socket.write("+OK\r\nrole:master\r\n"), undefined],
  [
    "it in two parts",
    (socket) => socket.write("role:ma", () => setImmediate(() => socket.end("ster"))),
    undefined,
  ],
  ["another text", (socket) => socket.end("-ERR secret\r\nrole:slave"), WRONG],
  ["it after 16 KiB", (socket) => socket.write(`${"a".repeat(16_384)}role:master`), WRONG],
  [
    "an end",
    (socket) => socket.end(),
    { reason: "connection closed without an answer", isAnswer: false },
  ],
  [
    "nothing",
    () => vi.advanceTimersByTime(timeoutMs),
    { reason: "no answer in 1500 ms", isAnswer: false },
  ],
])("sends text, and gets %s", async (_, answer, failure) => {
  const requests: string[] = [];
  const port = await serve((socket, request) => {
    requests.push(request);
    answer(socket);
  });
  expect(await probeWith({ check: TEXT, address, port, timeoutMs })).toEqual(failure);
  expect(requests).toEqual([TEXT.send]);
});
