import { type ChildProcess, spawn } from "node:child_process";
import { Backoff } from "@ringwall/basics";

export interface AddressMonitorOptions {
  /** Called when the host's addresses may have changed. */
  readonly changed: () => void;
  /** Called when events stop arriving, once until they arrive again. */
  readonly failed: (reason: string) => void;
}

/** Events within this time cause one call, so an address that is replaced is not reported as missing. */
const COALESCE_MS = 200;
/**
 * `ip monitor` does not report when it has subscribed. After this delay, `changed` is called once
 * to catch changes made during startup.
 */
const STARTUP_MS = 1_000;
const RESTART_MIN_MS = 1_000;
const RESTART_MAX_MS = 60_000;

/**
 * Follows the kernel's address and link events through `ip monitor`, because Node has no netlink sockets. Link
 * events count because Node lists an interface's addresses only while the interface is up. A monitor that ends
 * is restarted with exponential backoff.
 */
export class AddressMonitor {
  readonly #options: AddressMonitorOptions;
  #child: ChildProcess | undefined;
  /** Ends the start-up of a running monitor, or restarts one that has ended. */
  #timer: NodeJS.Timeout | undefined;
  #pending: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff(RESTART_MIN_MS, RESTART_MAX_MS);

  constructor(options: AddressMonitorOptions) {
    this.#options = options;
    this.#start();
  }

  /** Ends the monitor. No callback is called afterwards. */
  stop(): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#pending);
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }

  #start(): void {
    try {
      // In its own process group, so that Ctrl-C does not look like a failure.
      const child = spawn("ip", ["-oneline", "monitor", "address", "link"], {
        stdio: ["ignore", "pipe", "ignore"],
        detached: true,
      });
      this.#child = child;
      const ended = (reason: string | undefined) => {
        if (this.#child === child) this.#restart(reason);
      };
      child.on("error", (error) => ended(error.message));
      // systemd sends SIGTERM to all processes of a unit that it stops, which is no failure.
      child.once("exit", (code, signal) =>
        ended(signal === "SIGTERM" ? undefined : `ip monitor ended with ${signal ?? code}`),
      );
      child.stdout.on("data", () => {
        if (this.#child !== child) return;
        this.#backoff.reset();
        this.#notify();
      });
      this.#timer = setTimeout(() => this.#notify(), STARTUP_MS);
    } catch (error) {
      // spawn throws at once for some errors, such as a lack of memory.
      this.#restart(String(error));
    }
  }

  #restart(reason: string | undefined): void {
    this.#child = undefined;
    clearTimeout(this.#timer);
    const delayMs = this.#backoff.nextMs();
    if (reason !== undefined && delayMs === RESTART_MIN_MS) this.#options.failed(reason);
    this.#timer = setTimeout(() => this.#start(), delayMs);
  }

  #notify(): void {
    this.#pending ??= setTimeout(() => {
      this.#pending = undefined;
      this.#options.changed();
    }, COALESCE_MS);
  }
}
