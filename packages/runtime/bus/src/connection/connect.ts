import { setTimeout as sleep } from "node:timers/promises";
import { type JetStreamManager, jetstreamManager, type StreamInfo } from "@nats-io/jetstream";
import {
  AuthorizationError,
  type ConnectionOptions,
  type NatsConnection,
  PermissionViolationError,
} from "@nats-io/nats-core";
import { messageOf, systemCode } from "@ringwall/basics";
import { type Keys, type Login, logIn, signRequest, type TransportSettings } from "@ringwall/keys";
import { type Names, names } from "@ringwall/streams";
import { BusError } from "../errors.ts";
import { Acknowledgements } from "./acknowledgements.ts";
import { connectToCluster } from "./announced-servers.ts";
import { ConnectRetry } from "./connect-retry.ts";
import { inboxPrefixOf } from "./inbox.ts";
import { tlsSettings } from "./tls.ts";
import { isLoginTimeout, paceReconnects, socketOf } from "./transport.ts";

/** The oldest nats-server release that has all the stream features that Ringwall needs. */
const MIN_SERVER_VERSION = "2.12";
const CONNECT_TIMEOUT_MS = 5000;
const API_TIMEOUT_MS = 5000;

/** The connection's logger. Gets one line when NATS becomes unreachable and one when it is back. */
export interface BusLog {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

/** Options of a connection. */
export interface BusOptions extends TransportSettings {
  /** One URL or several separated by commas. */
  readonly url: string;
  /** Where to remember the servers that the cluster announces. They are tried when `url` fails. */
  readonly serversFile?: string | undefined;
  /** Returns the credentials and the trusted CA. Called at every login, to pick up renewed keys. */
  readonly keys: Keys;
  /** Client name on the server's monitoring pages. */
  readonly name: string;
  /** Prefix of all subjects and stream names; default "rw". */
  readonly prefix?: string;
  /** Fail at the first unsuccessful attempt instead of retrying; default false. */
  readonly failFast?: boolean;
  /** Fail with code `unreachable` after retrying for this long; default: retry indefinitely. */
  readonly patienceMs?: number;
  /**
   * Fail with code `denied` if the credentials are refused. Default false, because an operator can
   * fix them while the process keeps retrying.
   */
  readonly endIfDenied?: boolean;
  /** Reconnect only to `url`, not to the addresses that the servers announce; default false. */
  readonly ignoreClusterUpdates?: boolean;
  readonly log?: BusLog;
  /** Called with the error of each failed attempt to connect or reconnect. */
  readonly onFailedAttempt?: (error: unknown) => void;
  /** Aborts the connection attempts. */
  readonly signal?: AbortSignal;
}

/** Node's TLS error codes for a server certificate that is not trusted or names another server. */
const UNTRUSTED: ReadonlySet<string> = new Set([
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "CERT_SIGNATURE_FAILURE",
  "ERR_TLS_CERT_ALTNAME_INVALID",
]);

const SILENT: BusLog = { info: () => undefined, warn: () => undefined };

/**
 * Connects to NATS, by default retrying indefinitely. Logs the first failure and the recovery.
 * Throws BusError:
 * - `unreachable` with `failFast`, or after `patienceMs`
 * - `denied` if the credentials are refused or the server is not trusted, with `failFast` or
 *   `endIfDenied`
 * - `server-too-old`
 * - `invalid-option` if the keys cannot be read
 */
export async function connectBus(options: BusOptions): Promise<Bus> {
  const log = options.log ?? SILENT;
  const busNames = names(options.prefix);
  const user: LoginHolder = { login: readKeys(options.keys) };
  const inboxPrefix = inboxPrefixOf(user.login.key.publicKey, options.inboxPrefix);
  const settings = connectionOptions(options, inboxPrefix, user);
  const redactedUrl = redactUrl(options.url);
  const { patienceMs = Number.POSITIVE_INFINITY } = options;
  const started = performance.now();
  const retry = new ConnectRetry(CONNECT_TIMEOUT_MS);
  let timeout = CONNECT_TIMEOUT_MS;
  let told = false;
  for (;;) {
    try {
      const nc = await connectToCluster({ ...settings, timeout }, options);
      checkServer(nc);
      paceReconnects(nc, retry, options.onFailedAttempt);
      if (told) log.info({ url: redactedUrl }, "NATS is reachable");
      const jsm = await jetstreamManager(nc, { checkAPI: false, timeout: API_TIMEOUT_MS });
      return new Bus({ nc, jsm, names: busNames, inboxPrefix }, user, log);
    } catch (error) {
      if (error instanceof BusError) throw error;
      options.onFailedAttempt?.(error);
      const reason = messageOf(error);
      const denial = asDenial(options.url, error);
      const message = denial?.message ?? `NATS at ${redactedUrl} is not reachable: ${reason}`;
      const leftMs = patienceMs - (performance.now() - started);
      const isOver = options.failFast === true || leftMs <= 0;
      if (denial && (isOver || options.endIfDenied === true)) throw denial;
      if (isOver) throw new BusError("unreachable", message, { cause: error });
      if (!told && options.signal?.aborted !== true) {
        told = true;
        const long = Number.isFinite(patienceMs) ? `for ${patienceMs / 1000} s` : "indefinitely";
        log.warn({ url: redactedUrl }, `${message}; retrying ${long}`);
      }
      const next = retry.next(isLoginTimeout(error));
      const pauseMs = Math.min(next.pauseMs, leftMs);
      timeout = Math.min(next.timeoutMs, Math.max(CONNECT_TIMEOUT_MS, leftMs - pauseMs));
      await sleep(pauseMs, undefined, { signal: options.signal }).catch(() => {
        throw new BusError("closed", "stopped before NATS was reachable", { cause: error });
      });
    }
  }
}

/** Returns BusError `denied` if an attempt to connect has failed for the credentials or the certificate. */
export function asDenial(url: string, error: unknown): BusError | undefined {
  const refusal = describeAuthError(error);
  if (refusal === undefined) return undefined;
  const message = `NATS at ${redactUrl(url)} ${refusal}: ${messageOf(error)}`;
  return new BusError("denied", message, { cause: error });
}

/**
 * Describes an authentication or trust error, which a retry with the same keys cannot fix. Returns
 * undefined for any other error.
 */
function describeAuthError(error: unknown): string | undefined {
  if (error instanceof AuthorizationError) return "refuses the credentials";
  const code = systemCode(error) ?? "";
  return UNTRUSTED.has(code) ? "has an untrusted certificate" : undefined;
}

/** A mutable holder of the current login, because keys can be renewed between reconnects. */
interface LoginHolder {
  login: Login;
}

/** A NATS connection that reconnects indefinitely until it is closed. */
export class Bus {
  readonly nc: NatsConnection;
  readonly jsm: JetStreamManager;
  readonly names: Names;
  /** The prefix of this user's inbox subjects. No other user may subscribe below it. */
  readonly inboxPrefix: string;
  /** Publishes appends and waits for the streams' acknowledgements. */
  readonly acknowledgements: Acknowledgements;
  readonly #user: LoginHolder;
  readonly #log: BusLog;
  readonly #listeners = new Set<() => void>();
  readonly #streamInfos = new Map<string, Promise<StreamInfo>>();
  #connected = true;
  #closing = false;

  constructor(
    { nc, jsm, names, inboxPrefix }: Pick<Bus, "nc" | "jsm" | "names" | "inboxPrefix">,
    user: LoginHolder,
    log: BusLog,
  ) {
    this.nc = nc;
    this.jsm = jsm;
    this.names = names;
    this.inboxPrefix = inboxPrefix;
    this.acknowledgements = new Acknowledgements(nc, inboxPrefix);
    this.#user = user;
    this.#log = log;
    void this.#watch();
  }

  /** False while the server can't be reached. */
  get connected(): boolean {
    return this.#connected && !this.nc.isClosed();
  }

  /** The local address of the current socket. Undefined while there is none. */
  get sourceAddress(): string | undefined {
    const socket = socketOf(this.nc);
    return socket?.destroyed === false ? socket.localAddress : undefined;
  }

  /** Discards the socket and reconnects. The client's own `reconnect` would wait for unsent data. */
  reconnect(): void {
    socketOf(this.nc)?.destroy();
  }

  /** Signs a request with this user's key and the current time. Returns the `Rw-Auth` header. */
  sign(subject: string, payload: Uint8Array): string {
    return signRequest(this.#user.login, { subject, payload, atMs: Date.now() });
  }

  /** Registers a callback for every reconnect. Returns a function that unregisters it. */
  onReconnect(call: () => void): () => void {
    this.#listeners.add(call);
    return () => this.#listeners.delete(call);
  }

  /**
   * Requests a stream's info. Calls in the same tick share one request, as when a service takes
   * over 64 partitions at once. Later calls do not join a request in flight, because its answer
   * could predate them.
   */
  streamInfo(name: string): Promise<StreamInfo> {
    let info = this.#streamInfos.get(name);
    if (info === undefined) {
      info = this.jsm.streams.info(name);
      this.#streamInfos.set(name, info);
      queueMicrotask(() => this.#streamInfos.delete(name));
    }
    return info;
  }

  /** Waits for an answer, but rejects on a reconnect, because the answer is lost by then. */
  async rejectOnReconnect<Answer>(answer: Promise<Answer>): Promise<Answer> {
    const lost = Promise.withResolvers<never>();
    const takeBack = this.onReconnect(() =>
      lost.reject(new Error("the NATS connection was lost before the answer")),
    );
    return Promise.race([answer, lost.promise]).finally(takeBack);
  }

  /** Waits up to `deadlineMs` for the connection to be up. Resolves to true if it is. */
  whenConnected(deadlineMs: number): Promise<boolean> {
    if (this.connected) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer);
        takeBack();
        resolve(this.connected);
      };
      const takeBack = this.onReconnect(end);
      const timer = setTimeout(end, deadlineMs);
    });
  }

  /** Drains and closes the connection. */
  async close(): Promise<void> {
    if (this.#closing) return;
    this.#closing = true;
    if (this.connected) {
      // Draining fails if the server has died in the meantime.
      await this.nc.drain().catch(() => this.nc.close());
    } else {
      await this.nc.close();
    }
  }

  async #watch(): Promise<void> {
    let refused = false;
    for await (const status of this.nc.status()) {
      if (status.type === "disconnect" && this.#connected) {
        this.#connected = false;
        if (!this.#closing) {
          this.#log.warn({ server: status.server }, "disconnected from NATS; reconnecting");
        }
      } else if (status.type === "reconnect") {
        this.#connected = true;
        refused = false;
        this.#log.info({ server: status.server }, "reconnected to NATS");
        this.acknowledgements.rejectAll();
        for (const call of this.#listeners) call();
      } else if (status.type === "error" && status.error instanceof PermissionViolationError) {
        this.acknowledgements.rejectDenied(status.error);
      } else if (
        status.type === "error" &&
        !refused &&
        describeAuthError(status.error) !== undefined
      ) {
        refused = true;
        this.#log.warn({}, `NATS ${describeAuthError(status.error)}: ${status.error.message}`);
      }
    }
    this.acknowledgements.rejectAll();
  }
}

function connectionOptions(
  options: BusOptions,
  inboxPrefix: string,
  user: LoginHolder,
): ConnectionOptions {
  const servers = parseServers(options.url);
  const hosts = servers.map((server) => server.replace(/^\[|\]?:\d+$/g, ""));
  return {
    servers,
    name: options.name,
    authenticator: (nonce) => {
      try {
        user.login = options.keys();
      } catch {
        // The key files are being replaced or are gone. Try the last ones that could be read.
      }
      return logIn(user.login, nonce ?? "");
    },
    tls: tlsSettings(user.login.authority, hosts, options.clientCertificate),
    inboxPrefix,
    ignoreClusterUpdates: options.ignoreClusterUpdates === true,
    maxReconnectAttempts: -1,
    // A frozen server is noticed after two unanswered pings.
    pingInterval: 5000,
    maxPingOut: 2,
    ignoreAuthErrorAbort: true,
    noAsyncTraces: true,
  };
}

// Kubernetes gives a pod the address of a Service as tcp://HOST:PORT.
const SCHEMES = /^(?:nats|tls|tcp):$/;

function parseServers(text: string): string[] {
  return text.split(",").map((part) => {
    const url = URL.parse(part.includes("://") ? part.trim() : `nats://${part.trim()}`);
    if (url === null || url.hostname === "" || !SCHEMES.test(url.protocol)) {
      const message = `"${redactUrl(part)}" is not a NATS URL; write it as nats://host:4222`;
      throw new BusError("invalid-option", message);
    }
    if (url.username !== "") {
      const message = `remove the user and password from ${redactUrl(part)}: Ringwall logs in with keys`;
      throw new BusError("invalid-option", message);
    }
    return `${url.hostname}:${url.port === "" ? "4222" : url.port}`;
  });
}

/** Returns the TCP ports of comma-separated server URLs, skipping those that are not valid. */
export function serverPorts(urls: string): number[] {
  return urls.split(",").flatMap((url) => {
    try {
      return parseServers(url).map((server) => Number(server.slice(server.lastIndexOf(":") + 1)));
    } catch {
      return [];
    }
  });
}

// Removes user and password from a URL, for use in logs and errors.
function redactUrl(url: string): string {
  return url.replace(/\/\/[^@/,]*@/g, "//");
}

function readKeys(keys: Keys): Login {
  try {
    return keys();
  } catch (error) {
    throw new BusError("invalid-option", messageOf(error));
  }
}

/** True if the connected server runs this release or a later one. */
export function isServerAtLeast(nc: NatsConnection, release: string): boolean {
  return (nc.info?.version ?? "0").localeCompare(release, "en", { numeric: true }) >= 0;
}

function checkServer(nc: NatsConnection): void {
  if (isServerAtLeast(nc, MIN_SERVER_VERSION)) return;
  void nc.close();
  const message = `nats-server is ${nc.info?.version}; ${MIN_SERVER_VERSION} or newer is needed`;
  throw new BusError("server-too-old", message);
}
