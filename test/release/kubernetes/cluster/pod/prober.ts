// Runs in a test pod. Reads one JSON list of probes per line, and answers with their outcomes.
import { createSocket } from "node:dgram";
import { connect, isIPv6 } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";

/** One connection attempt. */
export interface Probe {
  readonly address: string;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
  /** Decides only how long the prober waits for an answer. */
  readonly isAllowed: boolean;
  /** The source address, which must be configured in the pod. */
  readonly source?: string;
  /** The content of a datagram. */
  readonly text?: string;
}

/** A probe as the prober receives it. */
export interface NumberedProbe extends Probe {
  readonly localPort: number;
}

/** How long an allowed probe may take. */
const DEADLINE_MS = 15_000;
/** How long denied probes stay open after all allowed ones have been answered. */
const SILENCE_MS = 400;
const RESEND_MS = 500;

/** Resolves to "open", to an error code, or to "silent" once `signal` aborts. */
function attempt(probe: NumberedProbe, signal: AbortSignal): Promise<string> {
  const { address, port, localPort } = probe;
  const localAddress = probe.source ?? (isIPv6(address) ? "::" : "0.0.0.0");
  return new Promise((resolve) => {
    const fail = (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message);
    let close: () => void;
    if (probe.protocol === "tcp") {
      const socket = connect({ host: address, port, localAddress, localPort });
      socket.on("connect", () => resolve("open")).on("error", fail);
      close = () => socket.destroy();
    } else {
      const socket = createSocket(isIPv6(address) ? "udp6" : "udp4");
      const send = () =>
        socket.send(probe.text ?? "ping", port, address, (error) => error && fail(error));
      const timer = setInterval(send, RESEND_MS);
      socket.on("message", () => resolve("open")).on("error", fail);
      socket.bind(localPort, localAddress, send);
      close = () => {
        clearInterval(timer);
        socket.close();
      };
    }
    signal.onabort = () => {
      close();
      resolve("silent");
    };
  });
}

async function attemptAll(probes: readonly NumberedProbe[]): Promise<string[]> {
  const attempts = probes.map((probe) => {
    const ending = new AbortController();
    return { probe, ending, outcome: attempt(probe, ending.signal) };
  });
  const allowed = attempts.filter(({ probe }) => probe.isAllowed).map(({ outcome }) => outcome);
  await Promise.race([Promise.all(allowed), delay(DEADLINE_MS, undefined, { ref: false })]);
  if (allowed.length < attempts.length) await delay(SILENCE_MS);
  for (const { ending } of attempts) ending.abort();
  return Promise.all(attempts.map(({ outcome }) => outcome));
}

for await (const line of createInterface({ input: process.stdin })) {
  process.stdout.write(`${JSON.stringify(await attemptAll(JSON.parse(line)))}\n`);
}
