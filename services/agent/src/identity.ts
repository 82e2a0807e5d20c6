import { constants, existsSync } from "node:fs";
import { access, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { AgentSubjects } from "@ringwall/agent";
import { BusError, type BusLog, joinHost, resolveAccess, type ServiceOptions } from "@ringwall/bus";
import {
  accountOf,
  type ConnectionFlags,
  type Context,
  credentialsFile,
  type JoinToken,
  parseJoinToken,
  readKnownServers,
  readOrigin,
  readToken,
  withPendingKey,
  writeLogin,
} from "@ringwall/keys";
import type { Names } from "@ringwall/streams";
import type { AgentOptions } from "./options.ts";

/**
 * Age at which a host's key is rotated. Each process adds ±10% jitter, so that hosts do not all
 * renew at once.
 */
const RENEW_MS = 30 * 24 * 3600 * 1000;

/** Interval at which a node that is not connected reads its join token again. */
const TOKEN_POLL_MS = 1000;

/**
 * The key with which this process's agents authenticate. It is read only when they connect, so
 * stored policies can be installed without it.
 */
export class Identity {
  readonly folder: string;
  readonly #flags: ConnectionFlags;
  readonly #environment: ServiceOptions<AgentOptions>["processEnvironment"];
  readonly #names: Names;
  readonly #renewMs = RENEW_MS * (0.9 + Math.random() / 5);
  #key = "";
  #isDisposable = false;

  constructor(names: Names, options: ServiceOptions<AgentOptions>) {
    const { keys, own, processEnvironment } = options;
    this.#names = names;
    this.folder = keys === "" ? join(own.stateDir ?? "", "keys") : keys;
    this.#flags = options;
    this.#environment = processEnvironment;
  }

  /**
   * Joins if necessary, and then calls `open`. A node's token can change meanwhile, if its namespace is
   * installed anew. The attempt is then aborted, and the node joins the new installation.
   */
  async connect(
    workloads: readonly string[],
    log: BusLog,
    signal: AbortSignal,
    open: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    for (;;) {
      await this.#awaitNodeToken(log, signal);
      await this.#join(workloads, log, signal);
      this.#isDisposable = readOrigin(readToken(this.read().keys().token, 0)) !== undefined;
      const replaced = new AbortController();
      const check = async () => {
        if (await this.#hasNewInstallation()) replaced.abort();
      };
      const timer = setInterval(() => void check(), TOKEN_POLL_MS);
      try {
        return await open(AbortSignal.any([signal, replaced.signal]));
      } catch (error) {
        if (signal.aborted || !replaced.signal.aborted) throw error;
      } finally {
        clearInterval(timer);
      }
    }
  }

  /** A node's agent starts before its Secret exists, because it must open the control plane's pods. */
  async #awaitNodeToken(log: BusLog, signal: AbortSignal): Promise<void> {
    const file = this.#environment.RINGWALL_JOIN ?? "";
    const isWaiting = () =>
      this.canRejoin && file.startsWith("/") && !existsSync(file) && !this.#hasJoined();
    if (isWaiting()) log.info({ file }, "waiting for the join token");
    while (isWaiting()) {
      if (signal.aborted) throw new BusError("closed", "stopped before the join token existed");
      await delay(TOKEN_POLL_MS);
    }
  }

  /** True if a node's token is from another installation than its keys. */
  async #hasNewInstallation(): Promise<boolean> {
    try {
      if (!this.canRejoin) return false;
      const { login } = await this.#readJoinToken();
      // Unlike the certificate of the CA, the account is never renewed.
      return accountOf(login) !== accountOf(this.read().keys());
    } catch {
      return false;
    }
  }

  /**
   * Joins the fleet if this host has no keys for it yet. Runs after stored policies are installed.
   * RINGWALL_JOIN holds the join line, or the absolute path of a file with it. RINGWALL_POD_TOKEN
   * is the path of a pod's service account token, for join lines that require one.
   */
  async #join(workloads: readonly string[], log: BusLog, signal: AbortSignal): Promise<void> {
    const text = await this.#joinToken();
    if (text === undefined) return;
    const podToken = await this.#readPodToken();
    const request = { text, workloads, podToken, flags: this.#flags, log, signal };
    await withPendingKey(this.folder, request, async (key) => {
      await writeLogin(this.folder, "agents", await joinHost({ ...request, key }), text.url);
    });
    log.info({ workloads: workloads.length }, "this host has joined");
  }

  /** True if this host has a join token and a pod's token, which it can use any number of times. */
  get canRejoin(): boolean {
    const { RINGWALL_JOIN, RINGWALL_POD_TOKEN } = this.#environment;
    return Boolean(RINGWALL_JOIN && RINGWALL_POD_TOKEN) && !this.#flags.natsCreds;
  }

  /** True if this host has joined with a disposable token. Known from the first connection on. */
  get isDisposable(): boolean {
    return this.#isDisposable;
  }

  /**
   * Registers a removed node or disposable host again. It keeps its key, so a revocation of that key
   * still holds.
   */
  async rejoin(workloads: readonly string[], log: BusLog, signal: AbortSignal): Promise<void> {
    const { url, keys, serversFile } = this.read();
    if (this.#isDisposable) {
      const login = keys();
      const text = { url, prefix: this.#names.prefix, login };
      const request = { text, workloads, serversFile, flags: this.#flags, log, signal };
      await joinHost({ ...request, key: login.key, returns: true });
      return;
    }
    // An enforced node can always reach the agent's own URL, but perhaps not the token's.
    const text = { ...(await this.#readJoinToken()), url };
    const podToken = await this.#readPodToken();
    const request = { text, workloads, podToken, flags: this.#flags, log, signal };
    await joinHost({ ...request, key: keys().key, rejoins: true });
  }

  async #readPodToken(): Promise<string> {
    const file = this.#environment.RINGWALL_POD_TOKEN;
    return file ? (await readFile(file, "utf8")).trim() : "";
  }

  /** Returns the join token, or undefined if none is given or the host needs none. */
  async #joinToken(): Promise<JoinToken | undefined> {
    const isNeeded =
      this.#environment.RINGWALL_JOIN && !this.#flags.natsCreds && !this.#hasJoined();
    return isNeeded || (await this.#hasNewInstallation()) ? this.#readJoinToken() : undefined;
  }

  async #readJoinToken(): Promise<JoinToken> {
    const given = this.#environment.RINGWALL_JOIN ?? "";
    const token = parseJoinToken(given.startsWith("/") ? await readFile(given, "utf8") : given);
    // A node joins by the Service's address, because the cluster's DNS may be waiting for the node.
    const address = this.#environment.RINGWALL_POD_TOKEN && this.#flags.natsUrl;
    return address ? { ...token, url: address } : token;
  }

  /**
   * Returns the comma-separated URLs to which joining and connecting go. It never rejects, because
   * stored policies must be installed without keys. `connect` and `read` report the problem later.
   */
  async serverUrls(): Promise<string> {
    try {
      const token = await this.#joinToken();
      if (token !== undefined) return `${token.url},${this.#flags.natsUrl ?? ""}`;
      const context = this.read();
      return [context.url, ...readKnownServers(context)].join(",");
    } catch {
      // A node that waits for its token will join at this address.
      return this.canRejoin ? (this.#flags.natsUrl ?? "") : "";
    }
  }

  /**
   * Rotates this host's key if it is due, which exposes and locks out any copy of the old key.
   * Returns true if the key was rotated; the new key is used from the next connection. Throws
   * BusError or a file system error.
   */
  async renew(workloads: readonly string[], log: BusLog, signal: AbortSignal): Promise<boolean> {
    // Renewal retires the current key, and the agent must not overwrite a file it was only given.
    if (this.#flags.natsCreds) return false;
    const { url, keys, serversFile } = this.read();
    const login = keys();
    const ageMs = Date.now() - readToken(login.token, Date.now()).iat * 1000;
    if (ageMs < this.#renewMs) return false;
    // Don't request a new key unless it can be saved.
    await access(this.folder, constants.W_OK);
    const text = { url, prefix: this.#names.prefix, login };
    const renewed = await joinHost({
      text,
      workloads,
      renews: true,
      serversFile,
      flags: this.#flags,
      log,
      signal,
    });
    await writeLogin(this.folder, "agents", renewed, url);
    return true;
  }

  /** Sets the public key used in the agents' subjects. It must be the key of their connection. */
  setSubjectKey(key: string): void {
    this.#key = key;
  }

  /**
   * Reads the keys and returns the NATS connection settings. Throws BusError if there are no keys.
   */
  read(): Context {
    const hasJoined = this.#hasJoined();
    if (!hasJoined && !this.#flags.natsCreds) {
      const how = "run `ringwall agent join` with the output of `ringwall token create`";
      throw new BusError("invalid-option", `this host has no keys in ${this.folder}; ${how}`);
    }
    return resolveAccess(hasJoined ? this.folder : "", "agents", this.#flags);
  }

  #hasJoined(): boolean {
    return existsSync(credentialsFile(this.folder, "agents"));
  }

  /** Returns a workload's subjects. They are computed on access, so they follow key rotation. */
  subjects(workload: string): AgentSubjects {
    const now = () => this.#names.agent(this.#key, workload);
    return {
      get hello() {
        return now().hello;
      },
      get down() {
        return now().down;
      },
      up: (gateway) => now().up(gateway),
    };
  }
}
