// Runs in a test pod. Reads one request per line, makes its calls, and prints how often each answer came.
import { createSocket } from "node:dgram";
import { connect, isIPv6 } from "node:net";
import { createInterface } from "node:readline";

/** Calls to one address and port, each from a new socket. */
export interface Calls {
  readonly address: string;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
  /** For UDP. The calls use this source port and the following ones, and so continue those flows. */
  readonly firstSourcePort?: number;
  readonly count: number;
  /** How long a call waits for its answer. */
  readonly timeoutMs: number;
}

const AT_ONCE = 10;
/** Source ports for UDP. A reused one would continue the flow that conntrack remembers. */
const PORTS = { first: 10_000, count: 20_000 };
let datagramsSent = 0;

function call(
  { address, port, protocol, timeoutMs, firstSourcePort }: Calls,
  index: number,
): Promise<string> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => end("silent"), timeoutMs);
    let close = () => {};
    const end = (answer: unknown) => {
      clearTimeout(timer);
      close();
      close = () => {};
      resolve(String(answer));
    };
    const fail = (error: NodeJS.ErrnoException) => end(error.code);
    if (protocol === "tcp") {
      const socket = connect({ host: address, port }).on("data", end).on("error", fail);
      close = () => socket.destroy();
    } else {
      const socket = createSocket(isIPv6(address) ? "udp6" : "udp4")
        .on("message", end)
        .on("error", fail);
      close = () => socket.close();
      const unused = PORTS.first + (datagramsSent++ % PORTS.count);
      socket.bind(firstSourcePort === undefined ? unused : firstSourcePort + index, () =>
        socket.send("?", port, address),
      );
    }
  });
}

for await (const line of createInterface({ input: process.stdin })) {
  const calls: Calls = JSON.parse(line);
  const counts: Record<string, number> = {};
  let left = calls.count;
  const work = async () => {
    while (left-- > 0) {
      const answer = await call(calls, left);
      counts[answer] = (counts[answer] ?? 0) + 1;
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  process.stdout.write(`${JSON.stringify(counts)}\n`);
}
