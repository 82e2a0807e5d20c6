import { OperatorError } from "@ringwall/basics";
import type { ConsoleLink } from "@ringwall/wire";

/** State of the browser's connection to the `ringwall console` process. */
export type Link =
  | { readonly state: "connecting" }
  | {
      readonly state: "open";
      /** False while the process cannot reach NATS, so no updates arrive. */
      readonly nats: boolean;
      /** When `nats` took its current value, in Unix milliseconds. */
      readonly sinceUnixMs: number;
      /** Command that restarts the console. */
      readonly command: string;
      /** CLI invocation, with options, that reaches the same control plane. */
      readonly ringwall: string;
      readonly version: string;
      /** The signed-in user and their role. Empty on a console without sign-in. */
      readonly user: string;
      readonly role: string;
    }
  /**
   * `gone`: the process is unreachable. `refused`: a new process is running, and this browser has
   * not opened its URL with the new token; or the user's session has ended.
   */
  | { readonly state: "closed"; readonly reason: "gone" | "refused" };

/** Dependencies and callbacks of a `SocketLink`. */
export interface SocketLinkDeps {
  readonly url: string;
  readonly open: (url: string) => WebSocket;
  readonly onStateChange: (link: Link) => void;
  readonly onMessage: (bytes: Uint8Array) => void;
  /** Called when the socket closes. Its in-flight calls will get no response. */
  readonly onClose: () => void;
}

const RETRY_MS = 500;
/** Idle timeout that detects a dead tunnel. The server sends a heartbeat every 5 s. */
const IDLE_TIMEOUT_MS = 15_000;

/** A WebSocket connection to the console process that reconnects until `end` is called. */
export class SocketLink {
  readonly #deps: SocketLinkDeps;
  #socket: WebSocket | undefined;
  #link: Link = { state: "connecting" };
  #waiting: (() => void)[] = [];
  #idleTimer: ReturnType<typeof setTimeout> | undefined;
  #ended = false;

  constructor(deps: SocketLinkDeps) {
    this.#deps = deps;
    this.#connect();
  }

  /**
   * Waits for the first connection attempt. Throws OperatorError `transport` while disconnected.
   */
  async opened(): Promise<void> {
    while (this.#link.state === "connecting" && !this.#ended) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    if (this.#link.state !== "open" || this.#socket === undefined) {
      throw new OperatorError("transport", "this page cannot reach the `ringwall console` process");
    }
  }

  send(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(bytes);
  }

  /** Handles a status frame from the server. */
  handleStatus(status: ConsoleLink): void {
    const { connected, sinceUnixMs, command, ringwall, version, user, role } = status;
    const known = this.#link;
    const since = Number(sinceUnixMs);
    if (known.state === "open" && known.nats === connected && known.sinceUnixMs === since) return;
    const more = { command, ringwall, version, user, role };
    this.#setState({ state: "open", nats: connected, sinceUnixMs: since, ...more });
  }

  end(): void {
    this.#ended = true;
    this.#socket?.close();
    this.#dropSocket();
  }

  #connect(): void {
    const socket = this.#deps.open(this.#deps.url);
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    socket.onmessage = ({ data }) => {
      this.#resetIdleTimer(socket);
      if (data instanceof ArrayBuffer) this.#deps.onMessage(new Uint8Array(data));
    };
    socket.onclose = () => void this.#closed(socket);
    // A close event always follows an error.
    socket.onerror = () => undefined;
    this.#resetIdleTimer(socket);
  }

  #resetIdleTimer(socket: WebSocket): void {
    clearTimeout(this.#idleTimer);
    this.#idleTimer = setTimeout(() => {
      socket.close();
      void this.#closed(socket);
    }, IDLE_TIMEOUT_MS);
  }

  async #closed(socket: WebSocket): Promise<void> {
    if (socket !== this.#socket || this.#ended) return;
    this.#dropSocket();
    const reason = (await this.#isRefused()) ? "refused" : "gone";
    if (this.#ended) return;
    const known = this.#link;
    if (known.state !== "closed" || known.reason !== reason)
      this.#setState({ state: "closed", reason });
    setTimeout(() => this.#ended || this.#connect(), RETRY_MS);
  }

  #dropSocket(): void {
    clearTimeout(this.#idleTimer);
    this.#socket = undefined;
    this.#deps.onClose();
    this.#wake();
  }

  /** Detects a 403 with an HTTP request, because the WebSocket API hides why a handshake failed. */
  async #isRefused(): Promise<boolean> {
    const page = new URL("/", this.#deps.url.replace(/^ws/, "http"));
    const signal = AbortSignal.timeout(IDLE_TIMEOUT_MS);
    const answer = await fetch(page, { method: "HEAD", signal }).catch(() => undefined);
    return answer?.status === 403;
  }

  #setState(link: Link): void {
    this.#link = link;
    this.#deps.onStateChange(link);
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}
