import { createSocket } from "node:dgram";
import { createConnection, type Socket } from "node:net";

/** Interval at which an unanswered connection attempt checks its source address. */
const SOURCE_CHECK_MS = 200;

/**
 * Starts a TCP connection. The attempt fails as soon as the kernel would choose another source address
 * for it. While a new IPv6 address is tentative, or its route is missing, the kernel chooses one that
 * the server cannot answer, and the attempt would last until its timeout.
 */
export function dial(hostname: string, port: number): Socket {
  const socket = createConnection({ host: hostname, port, noDelay: true });
  let timer: NodeJS.Timeout | undefined;
  const stop = () => clearInterval(timer);
  socket.on("connectionAttempt", (address: string) => {
    stop();
    const first = findSourceAddress(address, port);
    timer = setInterval(async () => {
      const hasChanged = (await first) !== (await findSourceAddress(address, port));
      if (hasChanged && socket.connecting)
        socket.destroy(new Error("the source address has changed"));
    }, SOURCE_CHECK_MS);
  });
  return socket.once("connect", stop).once("close", stop);
}

/** Returns the source address for a destination, or undefined without a route. Sends no packet. */
function findSourceAddress(address: string, port: number): Promise<string | undefined> {
  const probe = createSocket(address.includes(":") ? "udp6" : "udp4");
  return new Promise<string | undefined>((resolve) => {
    probe.on("error", () => resolve(undefined));
    probe.on("connect", () => resolve(probe.address().address));
    probe.connect(port, address);
  })
    .catch(() => undefined)
    .finally(() => probe.close());
}
