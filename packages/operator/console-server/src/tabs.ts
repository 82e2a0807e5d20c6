import type { WebSocket } from "ws";
import type { User } from "./shared/sessions.ts";
import type { Tab } from "./tab.ts";
import type { Upstream } from "./upstream.ts";

/** Information about the serving CLI process, sent to each browser tab. */
export interface ConsoleInfo {
  /** CLI invocation, with options, that reaches the same control plane. */
  readonly ringwall: string;
  /** Command that restarts the console at the same address. */
  readonly command: string;
  readonly version: string;
}

/** Heartbeat interval. A tab that receives nothing assumes that its connection is dead. */
const HEARTBEAT_MS = 5_000;

/**
 * Tracks open tabs and sends each the NATS connection status: when the tab connects, when the
 * status changes, and as a heartbeat.
 */
export class Tabs {
  readonly #operator: Upstream;
  readonly #about: ConsoleInfo;
  readonly #open = new Set<Tab>();
  readonly #heartbeat = setInterval(() => this.#broadcastStatus(), HEARTBEAT_MS);
  #connected: boolean;
  #sinceUnixMs = Date.now();

  constructor(operator: Upstream, about: ConsoleInfo) {
    this.#operator = operator;
    this.#about = about;
    this.#connected = operator.bus.connected;
    void this.#watch();
  }

  add(tab: Tab, socket: WebSocket): void {
    this.#open.add(tab);
    socket.on("close", () => this.#open.delete(tab));
    this.#sendStatus(tab);
  }

  /** Returns the number of tabs that a signed-in user has open. */
  countOf({ subject }: User): number {
    return [...this.#open].filter(({ session }) => session?.subject === subject).length;
  }

  end(): void {
    clearInterval(this.#heartbeat);
  }

  async #watch(): Promise<void> {
    for await (const { type } of this.#operator.bus.nc.status()) {
      if (type !== "disconnect" && type !== "reconnect") continue;
      const connected = type === "reconnect";
      if (connected === this.#connected) continue;
      this.#connected = connected;
      this.#sinceUnixMs = Date.now();
      this.#broadcastStatus();
    }
  }

  #broadcastStatus(): void {
    for (const tab of this.#open) this.#sendStatus(tab);
  }

  #sendStatus(tab: Tab): void {
    const [connected, sinceUnixMs] = [this.#connected, BigInt(this.#sinceUnixMs)];
    const { name: user = "", role = "" } = tab.session ?? {};
    const value = { connected, sinceUnixMs, ...this.#about, user, role };
    void tab.send(0, { case: "link", value });
  }
}
