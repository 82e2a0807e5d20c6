import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { HealthCheck } from "@ringwall/endpointmeta";

// An ESM import would load Node's WebSocket client too, which takes 11 MiB.
const { get } = process.getBuiltinModule("node:http");

const MAX_HEADER_BYTES = 16 * 1024;
/** An answer is read up to this size, so that the server sees an orderly close. */
const MAX_BODY_BYTES = 16 * 1024;

const CAUSES: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection closed without an answer",
  EHOSTUNREACH: "host unreachable",
  EADDRNOTAVAIL: "not an address of this host",
  HPE_HEADER_OVERFLOW: "headers over 16 KiB",
};

/** A port of this host or of one of its guests, and how to check it. */
export interface ProbeTarget {
  readonly check: HealthCheck;
  readonly address: string;
  readonly port: number;
  /** The probe ends after this time, whatever the server does. */
  readonly timeoutMs: number;
  /** True if the guests file gives the address to a guest. */
  readonly isGuest?: boolean;
}

/** Why a probe failed. */
export interface ProbeFailure {
  /** Holds no text from the server, and none that was sent. */
  readonly reason: string;
  /** True if the service answered, and so has said that it should get no calls. */
  readonly isAnswer: boolean;
}

/** One probe's connection. */
interface Exchange {
  readonly socket: Socket;
  /** Gives the result. Only the first call counts. */
  settle(failure: ProbeFailure | undefined): void;
  close(): void;
  /** Settles and closes. */
  failWith(error: Pick<NodeJS.ErrnoException, "code">): void;
}

const WRONG_TEXT: ProbeFailure = { reason: "the answer lacks the expected text", isAnswer: true };

/** Probes once, and returns why that failed, or undefined. */
export function probe(target: ProbeTarget): Promise<ProbeFailure | undefined> {
  const { check, address, port, timeoutMs, isGuest } = target;
  return new Promise((settle) => {
    // Binding fails unless the address is this host's own, so its probe never goes to another machine.
    const socket = connect({ host: address, port, ...(!isGuest && { localAddress: address }) });
    const close = () => {
      clearTimeout(timer);
      socket.destroy();
    };
    const fail = (reason: string) => {
      // A server that leaves the connection open after its answer has still answered.
      const hasAnswered = check.kind === "tcp" && socket.bytesRead > 0;
      settle(hasAnswered ? WRONG_TEXT : { reason, isAnswer: false });
      close();
    };
    const failWith = ({ code = "" }: Pick<NodeJS.ErrnoException, "code">) =>
      fail(describeError(code));
    const timer = setTimeout(() => fail(`no answer in ${timeoutMs} ms`), timeoutMs);
    socket.on("error", failWith);
    socket.once("connect", () => {
      // Without a listener, a socket can connect to itself if the kernel picks the same port for it.
      if (!isGuest && socket.localPort === port) return fail(describeError("ECONNREFUSED"));
      const exchange = { socket, settle, close, failWith };
      if (check.kind === "tcp") exchangeText(exchange, check);
      else requestPath(exchange, check, target);
    });
  });
}

/** Passes as soon as the answer contains the expected text. */
function exchangeText(
  { socket, settle, close, failWith }: Exchange,
  { send, expect }: Extract<HealthCheck, { kind: "tcp" }>,
): void {
  if (expect === undefined) {
    settle(undefined);
    close();
    return;
  }
  let answer = Buffer.alloc(0);
  socket.on("data", (data: Buffer) => {
    answer = Buffer.concat([answer, data]).subarray(0, MAX_BODY_BYTES);
    const isFound = answer.includes(expect);
    if (!isFound && answer.length < MAX_BODY_BYTES) return;
    settle(isFound ? undefined : WRONG_TEXT);
    close();
  });
  socket.on("end", () => failWith({ code: "ECONNRESET" }));
  if (send !== undefined) socket.write(send);
}

/** Passes on a 2xx status, so it follows no redirect. */
function requestPath(
  { socket, settle, close, failWith }: Exchange,
  { kind, path }: Exclude<HealthCheck, { kind: "tcp" }>,
  { address, port }: ProbeTarget,
): void {
  // A certificate names the service, not the address that is probed. This probe sends no secret.
  const stream =
    kind === "https"
      ? connectTls({ socket, rejectUnauthorized: false }).on("error", failWith)
      : socket;
  socket.once("close", () => stream.destroy());
  const options = {
    createConnection: () => stream,
    host: address,
    port,
    path,
    headers: { "user-agent": "ringwall-check", connection: "close" },
    maxHeaderSize: MAX_HEADER_BYTES,
  };
  get(options, (response) => {
    const { statusCode = 0 } = response;
    const isOk = statusCode >= 200 && statusCode < 300;
    settle(isOk ? undefined : { reason: `HTTP status ${statusCode}`, isAnswer: true });
    response.on("data", () => stream.bytesRead > MAX_HEADER_BYTES + MAX_BODY_BYTES && close());
    response.on("error", failWith).on("end", close);
  }).on("error", failWith);
}

function describeError(code: string): string {
  if (code === "EPROTO" || code.startsWith("ERR_SSL_")) return "TLS handshake failed";
  return CAUSES[code] ?? (code.startsWith("HPE_") ? "not an HTTP answer" : code || "failed");
}
