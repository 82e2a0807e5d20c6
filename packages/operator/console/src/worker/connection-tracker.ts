import type { Link as SocketLink } from "@ringwall/client/socket";
import type { LinkAnswer } from "../shared/queries.ts";
import type { LiveFleet } from "./live-fleet.ts";

/** Tracks the connection from the page to the console process, and from there to NATS. */
export class ConnectionTracker {
  #state: SocketLink = { state: "connecting" };
  #wasOpen = false;
  /** The command that started the console, as last reported by the console process. */
  command = "ringwall console";
  /** Prefix for CLI commands that address the same control plane. */
  ringwall = "ringwall";
  /** The signed-in user and their role. Empty on a console without sign-in. */
  user = "";
  role: LinkAnswer["role"] = "";
  readonly #changed: () => void;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  update(state: SocketLink): void {
    this.#state = state;
    if (state.state === "open") {
      this.#wasOpen = true;
      this.command = state.command;
      this.ringwall = state.ringwall;
      this.user = state.user;
      this.role = state.role === "viewer" || state.role === "observer" ? state.role : "";
    }
    this.#changed();
  }

  /** True if the connection was open once and is currently down. */
  get isLost(): boolean {
    return this.#wasOpen && this.name !== "live";
  }

  get name(): LinkAnswer["state"] {
    const link = this.#state;
    if (link.state === "open") return link.nats ? "live" : "nats-down";
    if (link.state === "closed") return link.reason;
    return this.#wasOpen ? "gone" : "connecting";
  }

  stamp(live: LiveFleet): string {
    return `${this.name} ${this.command} ${this.user} ${this.role} ${live.downServices} ${live.serverProblems} ${live.held} ${live.acceptCommand} ${live.configuration.stamp}`;
  }
}
