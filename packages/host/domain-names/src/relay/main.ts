/**
 * The relay: a process that holds the packet queue's socket for the worker. The kernel drops the packets of
 * a queue whose socket closes, so the relay outlives an agent that dies, and releases them first.
 */
import { messageOf } from "@ringwall/basics";
import { EventSocket } from "@ringwall/netlink";
import type { RelayOptions, RelayReport } from "./protocol.ts";

const SILENCE_MS = 2000;
/** The kernel queues this much for the relay, and the relay as much again for the worker. */
const BUFFER_BYTES = 4 << 20;

// systemd and terminals signal all of a service's processes. The relay ends when its channel closes.
for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(signal, () => undefined);

process.once("message", (options: RelayOptions) => {
  try {
    relay(options);
    report({ kind: "open" });
  } catch (thrown) {
    report({ kind: "failed", reason: messageOf(thrown) });
  }
});

function relay({ netns, onSilence, onExit }: RelayOptions): void {
  let messages: Buffer[] = [];
  let unsentBytes = 0;
  const socket: EventSocket = new EventSocket({
    protocol: "netfilter",
    netns,
    bufferBytes: BUFFER_BYTES,
    // The kernel lets the packets pass for which it has no room.
    mayOverflow: true,
    receive: (message) => messages.push(message),
    received() {
      const bytes = messages.reduce((sum, { length }) => sum + length, 0);
      if (unsentBytes > BUFFER_BYTES) socket.send(onSilence);
      else if (bytes > 0) {
        unsentBytes += bytes;
        report({ kind: "received", messages }, () => {
          unsentBytes -= bytes;
        });
      }
      messages = [];
    },
    lost: () => socket.send(onSilence),
  });
  const silence = setInterval(() => socket.send(onSilence), SILENCE_MS).unref();
  process.on("message", (datagram: Buffer) => {
    silence.refresh();
    socket.send(datagram);
  });
  process.on("exit", () => socket.send(onExit));
}

/** With a callback, a channel that has closed is no error. */
function report(message: RelayReport, sent: () => void = () => undefined): void {
  process.send?.(message, undefined, undefined, sent);
}
