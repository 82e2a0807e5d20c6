import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { RelayOptions, RelayReport } from "./protocol.ts";
import { workerSource } from "./worker-source.ts";

/** The relay keeps almost nothing, so a small heap is enough. The title names it in process lists. */
const NODE_FLAGS = ["--max-semi-space-size=1", "--title=ringwall-dns"];

/** Starts the relay's process, and exchanges netlink messages with it. */
export class Relay {
  /** Resolves once the socket is open. Rejects with the reason if it cannot be. */
  readonly opened: Promise<void>;
  /** Resolves when the process has ended. */
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;

  constructor(options: RelayOptions, receive: (messages: readonly Buffer[]) => void) {
    const source = workerSource();
    const isCode = typeof source === "string";
    const child = spawn(process.execPath, [...NODE_FLAGS, isCode ? "-" : fileURLToPath(source)], {
      stdio: ["pipe", "ignore", "ignore", "ipc"],
      serialization: "advanced",
      // The agent's options could load code or open the inspector's port.
      env: { ...process.env, NODE_OPTIONS: "" },
      // Signals to the agent's process group must not reach it.
      detached: true,
    });
    const [opened, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const end = (reason: string): void => {
      opened.reject(new Error(`the DNS relay cannot start: ${reason}`));
      ended.resolve();
    };
    child.on("error", (error) => end(error.message));
    child.on("exit", (code, signal) => end(`it ended with ${signal ?? code}`));
    child.on("message", (report: RelayReport) => {
      if (report.kind === "received") receive(report.messages);
      else if (report.kind === "open") opened.resolve();
      else {
        opened.reject(new Error(report.reason));
        this.stop();
      }
    });
    // The `exit` event reports a process that cannot be written to.
    child.stdin?.on("error", () => undefined).end(isCode ? source : "");
    this.#child = child;
    this.opened = opened.promise;
    this.ended = ended.promise;
    this.send(options);
  }

  /** Sends one datagram to the kernel. It is lost if the relay has ended. */
  send(message: Buffer | RelayOptions): void {
    if (this.#child.connected) this.#child.send(message, () => undefined);
  }

  /** Makes the relay release the remaining packets, and end. */
  stop(): void {
    if (this.#child.connected) this.#child.disconnect();
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}
