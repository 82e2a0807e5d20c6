import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

/** Below those that Linux gives to outgoing connections: one of them could have a port before its server. */
const PORTS = { first: 20_000, count: 12_000 };

/**
 * A TCP port of 127.0.0.1 that nobody listens on. No other call gives it, in any process, as long as
 * this one lives: not before its server has started, and not while that is down.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = PORTS.first + randomInt(PORTS.count);
    if ((await reserve(port)) && (await isFree(port))) return port;
  }
}

// The UDP port of the same number is the lock: it is in no server's way, and the kernel gives it back
// however the process ends.
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const lock = createSocket("udp4").unref();
    lock.once("error", (error: NodeJS.ErrnoException) => {
      lock.close();
      if (error.code === "EADDRINUSE") resolve(false);
      else reject(error);
    });
    lock.bind(port, "127.0.0.1", () => resolve(true));
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once("error", () => resolve(false));
    probe.listen(port, "127.0.0.1", () => probe.close(() => resolve(true)));
  });
}
