import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { createConnection, type Socket } from "node:net";
import { isIpv6 } from "@ringwall/addresses";
import type { Attempt, AttemptResult } from "./peer-messages.ts";

/** Probes one connection. Never rejects. */
export function attempt(what: Attempt, timeoutMs: number): Promise<AttemptResult> {
  switch (what.protocol) {
    case "tcp":
      return tryTcp(what, timeoutMs);
    case "udp":
      return tryUdp(what, timeoutMs);
    case "icmp":
      return ping(what, timeoutMs);
    default:
      return what.protocol satisfies never;
  }
}

/** Opens a TCP connection and reads the remote peer's name. Returns undefined on failure. */
export function openTcp(what: Attempt, timeoutMs: number): Promise<[Socket, string] | undefined> {
  return new Promise((resolve) => {
    const socket = connect(what);
    const end = (opened: [Socket, string] | undefined) => {
      clearTimeout(timer);
      if (opened === undefined) socket.destroy();
      resolve(opened);
    };
    const timer = setTimeout(() => end(undefined), timeoutMs);
    socket.once("data", (bytes) => end([socket, bytes.toString("utf8").trim()]));
    socket.on("error", () => end(undefined));
  });
}

function connect({ address, port, source }: Attempt): Socket {
  return createConnection({
    host: address,
    port,
    ...(source === undefined ? {} : { localAddress: source }),
  });
}

function tryTcp(what: Attempt, timeoutMs: number): Promise<AttemptResult> {
  return new Promise((resolve) => {
    const socket = connect(what);
    const end = (outcome: AttemptResult["outcome"], name = "") => {
      stop();
      // Close with RST to free the port immediately, so thousands of probes cannot exhaust ports.
      // On a connecting socket, resetAndDestroy() would wait for the connection, resending SYNs for
      // minutes.
      if (socket.connecting) socket.destroy();
      else socket.resetAndDestroy();
      resolve({ outcome, name });
    };
    const stop = afterTimeoutAndPoll(timeoutMs, () => end("silent"));
    socket.once("data", (bytes) => end("open", bytes.toString("utf8").trim()));
    socket.once("error", () => end("refused"));
    socket.once("end", () => end("refused"));
  });
}

function tryUdp(what: Attempt, timeoutMs: number): Promise<AttemptResult> {
  return new Promise((resolve) => {
    const socket = createSocket(isIpv6(what.address) ? "udp6" : "udp4");
    const end = (outcome: AttemptResult["outcome"], name = "") => {
      stop();
      socket.removeAllListeners();
      socket.on("error", () => undefined);
      socket.close();
      resolve({ outcome, name });
    };
    const stop = afterTimeoutAndPoll(timeoutMs, () => end("silent"));
    socket.once("message", (bytes) => end("open", bytes.toString("utf8").trim()));
    socket.once("error", () => end("refused"));
    const { source, sourcePort = 0 } = what;
    socket.bind({ port: sourcePort, ...(source !== undefined && { address: source }) }, () => {
      socket.connect(what.port, what.address, () => {
        socket.send("hello\n", (error) => {
          if (error !== null) end("refused");
        });
      });
    });
  });
}

/**
 * Calls `then` after a timeout and one more I/O poll, so that data that has already arrived is read
 * first. Returns a function that cancels the call.
 */
function afterTimeoutAndPoll(timeoutMs: number, then: () => void): () => void {
  let immediate: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    immediate = setImmediate(then);
  }, timeoutMs);
  return () => {
    clearTimeout(timer);
    clearImmediate(immediate);
  };
}

function ping(what: Attempt, timeoutMs: number): Promise<AttemptResult> {
  const seconds = String(Math.max(1, Math.ceil(timeoutMs / 1000)));
  const family = isIpv6(what.address) ? "-6" : "-4";
  const source = what.source === undefined ? [] : ["-I", what.source];
  return new Promise((resolve) => {
    const args = [family, "-n", "-c", "1", "-W", seconds, ...source, what.address];
    const child = spawn("ping", args, { stdio: "ignore" });
    child.once("error", () => resolve({ outcome: "refused", name: "ping is not installed" }));
    child.once("close", (code) => {
      resolve({ outcome: code === 0 ? "open" : "silent", name: "" });
    });
  });
}
