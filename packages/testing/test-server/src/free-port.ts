import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

/**
 * Below Linux's ephemeral range, so no outgoing connection takes a port before its server binds.
 */
const PORTS = { first: 20_000, count: 12_000 };

/**
 * Reserves a free TCP port on 127.0.0.1. No other call, in any process, returns the same port while
 * this process lives, even before the server starts or while it is down.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = PORTS.first + randomInt(PORTS.count);
    if ((await reserve(port)) && (await isFree(port))) return port;
  }
}

// The UDP port with the same number serves as the lock. It does not conflict with the TCP server,
// and the kernel releases it however the process exits.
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
