/** Echoes on some TCP and UDP ports, and holds calls open for `HeldCalls`. Requests and answers are JSON lines. */
import { createSocket } from "node:dgram";
import type { EventEmitter } from "node:events";
import { connect, createServer, isIPv6 } from "node:net";
import { createInterface } from "node:readline";

export interface Call {
  readonly id: string;
  readonly protocol: "tcp" | "udp";
  readonly address: string;
  readonly port: number;
}

/** `try` opens the calls that are not held yet, and sends on all. `drop` closes calls. */
export type Request =
  | { readonly kind: "try"; readonly calls: readonly Call[]; readonly timeoutMs: number }
  | { readonly kind: "drop"; readonly calls: readonly Call[] };

export type Outcome = "open" | "silent" | "reset";

interface Held {
  readonly socket: EventEmitter;
  readonly send: (text: string) => void;
  readonly close: () => void;
  isReset: boolean;
}

const held = new Map<string, Held>();
const ignore = (): void => undefined;
let sent = 0;

function open({ protocol, address, port }: Call): Held {
  if (protocol === "udp") {
    const socket = createSocket(isIPv6(address) ? "udp6" : "udp4").on("error", ignore);
    socket.on("message", (data) => socket.emit("data", data));
    const send = (text: string) => socket.send(text, port, address, ignore);
    return { socket, send, close: () => socket.close(), isReset: false };
  }
  const socket = connect({ host: address, port, noDelay: true });
  const send = (text: string) => socket.write(text);
  const call = { socket, send, close: () => socket.destroy(), isReset: false };
  socket.on("error", () => Object.assign(call, { isReset: true }));
  return call;
}

/** Only the echo of this very text counts, because an earlier one may be late. */
function attempt(call: Call, timeoutMs: number): Promise<Outcome> {
  const each = held.get(call.id) ?? open(call);
  held.set(call.id, each);
  if (each.isReset) return Promise.resolve("reset");
  const text = `<${sent++}>`;
  const { promise, resolve } = Promise.withResolvers<Outcome>();
  const onData = (data: Buffer) => data.includes(text) && resolve("open");
  const onError = () => call.protocol === "tcp" && resolve("reset");
  const timer = setTimeout(resolve, timeoutMs, "silent");
  each.socket.on("data", onData).on("error", onError);
  each.send(text);
  return promise.finally(() => {
    clearTimeout(timer);
    each.socket.off("data", onData).off("error", onError);
  });
}

for (const port of process.argv.slice(2).map(Number)) {
  createServer((socket) => socket.on("error", ignore).pipe(socket)).listen({ port, backlog: 4096 });
  for (const type of ["udp4", "udp6"] as const) {
    const socket = createSocket({ type, ipv6Only: type === "udp6" }).on("error", ignore);
    socket.on("message", (data, from) => socket.send(data, from.port, from.address, ignore));
    socket.bind(port);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const request: Request = JSON.parse(line);
  const outcomes = request.calls.map((call) => {
    if (request.kind === "try") return attempt(call, request.timeoutMs);
    held.get(call.id)?.close();
    return held.delete(call.id);
  });
  process.stdout.write(`${JSON.stringify(await Promise.all(outcomes))}\n`);
}
process.exit();
