import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { formatServerConfig, type Keys, keysIn, type ServerConfig } from "@ringwall/keys";
import { natsServerBinary } from "./binary.ts";
import { eventually } from "./eventually.ts";
import { freePort } from "./free-port.ts";
import { testKeys } from "./test-keys.ts";

const START_DEADLINE_MS = 60_000;
const STOP_DEADLINE_MS = 10_000;

/** Options of a nats-server for tests. */
export interface NatsOptions {
  /** Store directory; default a new one that `stop` removes. */
  readonly storeDir?: string;
  /** Client port; default a free one. */
  readonly port?: number;
  /** More lines of server configuration. */
  readonly config?: string;
  /** Lines inside the `jetstream` block, for example `sync_interval: always`. */
  readonly jetstream?: string;
  /** Makes it a cluster member with the configuration that Ringwall ships, instead of `jetstream`. */
  readonly cluster?: ServerConfig["cluster"];
}

/** A running nats-server with JetStream. */
export interface NatsServer {
  readonly url: string;
  /** Flags that connect a service to this server with full permissions. */
  readonly flags: readonly string[];
  /** Arguments for `connectBus` that connect with full permissions. */
  readonly access: { readonly url: string; readonly keys: Keys };
  /** Returns the folder with a service's keys, which grant only that service's permissions. */
  keysOf(service: string): string;
  readonly port: number;
  readonly storeDir: string;
  readonly logFile: string;
  /** PID of the server. Undefined while it is down. */
  readonly pid: number | undefined;
  /** Stops the server and removes its store directory, unless the caller supplied one. */
  stop(): Promise<void>;
  /** Kills the server with SIGKILL to simulate a crash. The store is kept. */
  kill(): Promise<void>;
  /** Stops the server cleanly. The store is kept. */
  shutDown(): Promise<void>;
  /**
   * Restarts the server on the same port and store, killing it first if it is running. `config`
   * replaces the extra configuration lines.
   */
  restart(config?: string): Promise<void>;
  /** Empties the store while it is down. */
  wipe(): Promise<void>;
  /** Copies the store while it is down, to be put back with `restore`. */
  backup(): Promise<string>;
  /** Replaces the store by a copy while it is down. */
  restore(copy: string): Promise<void>;
  /**
   * Waits until the files of deleted streams are gone. The server renames a deleted stream's folder
   * to `.NAME` and removes it in the background. Until then, deleting another stream of that name
   * reports success but keeps its messages, which reappear when the stream is created again.
   */
  deletionsFinished(): Promise<void>;
  /** Freezes the server with SIGSTOP. */
  pause(): void;
  /** Resumes the server with SIGCONT. */
  resume(): void;
}

/**
 * Starts a real nats-server on 127.0.0.1 with its own store, and waits until it accepts clients.
 * The server is killed when the test process exits.
 */
export async function startNats(options: NatsOptions = {}): Promise<NatsServer> {
  const home = await mkdtemp(join(tmpdir(), "ringwall-nats-"));
  const server = new Server(home, options, options.port ?? (await freePort()), await testKeys());
  await server.restart();
  return server;
}

class Server implements NatsServer {
  readonly port: number;
  readonly storeDir: string;
  readonly #home: string;
  readonly #options: NatsOptions;
  readonly #keys: string;
  #config: string;
  #child: ChildProcess | undefined;

  constructor(home: string, options: NatsOptions, port: number, keys: string) {
    this.#home = home;
    this.#keys = keys;
    this.#options = options;
    this.#config = options.config ?? "";
    this.port = port;
    this.storeDir = options.storeDir ?? join(home, "store");
  }

  get url(): string {
    return `nats://127.0.0.1:${this.port}`;
  }

  get logFile(): string {
    return join(this.#home, "server.log");
  }

  get flags(): readonly string[] {
    return ["--nats-url", this.url, "--keys", this.keysOf("everything")];
  }

  get access() {
    return { url: this.url, keys: keysIn(this.keysOf("everything")) };
  }

  keysOf(service: string): string {
    return join(this.#keys, service);
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  async restart(config = this.#config): Promise<void> {
    this.#config = config;
    await this.kill();
    await mkdir(this.storeDir, { recursive: true });
    const configFile = join(this.#home, "server.conf");
    await writeFile(configFile, await this.#configuration());
    const { logFile } = this;
    // Redirect output instead of using `-l`, whose log omits configuration errors and crashes.
    const log = openSync(logFile, "a");
    const child = spawn(natsServerBinary(), ["-c", configFile], { stdio: ["ignore", log, log] });
    closeSync(log);
    this.#child = child;
    const orphanGuard = () => child.kill("SIGKILL");
    process.once("exit", orphanGuard);
    child.once("exit", () => {
      process.removeListener("exit", orphanGuard);
      if (this.#child === child) this.#child = undefined;
    });
    const until = Date.now() + START_DEADLINE_MS;
    while (!(await greets(this.port))) {
      if (this.#child !== child || Date.now() > until) {
        await this.kill();
        throw new Error(`nats-server did not start: ${await logTail(logFile)}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  async stop(): Promise<void> {
    await this.#end("SIGTERM");
    await rm(this.#home, { recursive: true, force: true });
  }

  async kill(): Promise<void> {
    await this.#end("SIGKILL");
  }

  async shutDown(): Promise<void> {
    await this.#end("SIGTERM");
  }

  async wipe(): Promise<void> {
    this.#assertDown("wipe");
    await rm(this.storeDir, { recursive: true, force: true });
  }

  async backup(): Promise<string> {
    this.#assertDown("backup");
    const copy = await mkdtemp(join(this.#home, "backup-"));
    await cp(this.storeDir, copy, { recursive: true });
    return copy;
  }

  async restore(copy: string): Promise<void> {
    await this.wipe();
    await cp(copy, this.storeDir, { recursive: true });
  }

  async deletionsFinished(): Promise<void> {
    const accounts = join(this.storeDir, "jetstream");
    // The server also removes the folders of an account that has no streams left.
    const list = (folder: string): Promise<string[]> => readdir(folder).catch(() => []);
    for (const account of await list(accounts)) {
      await eventually(
        "the removal of deleted streams",
        () => list(join(accounts, account, "streams")),
        (names) => !names.some((name) => name.startsWith(".")),
      );
    }
  }

  pause(): void {
    this.#child?.kill("SIGSTOP");
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
  }

  async #configuration(): Promise<string> {
    const { cluster } = this.#options;
    const name = `test-${this.port}`;
    const listen = `127.0.0.1:${this.port}`;
    const keysDir = this.keysOf("nats");
    if (cluster !== undefined) {
      const folders = {
        storeDir: this.storeDir,
        keysDir,
        includeDir: relative(this.#home, keysDir),
      };
      return formatServerConfig({ name, listen, cluster, ...folders }) + this.#config;
    }
    return [
      `listen: "${listen}"`,
      `server_name: "${name}"`,
      // Same values as in deploy/nats.
      'ping_interval: "5s"',
      "ping_max: 2",
      ...securityOf(keysDir, join(this.#home, "accounts")),
      `jetstream { store_dir: "${this.storeDir}"\n${this.#options.jetstream ?? ""} }`,
      this.#config,
      await readFile(join(keysDir, "accounts.conf"), "utf8"),
    ].join("\n");
  }

  #assertDown(what: string): void {
    if (this.#child !== undefined) throw new Error(`${what} needs the server down; kill it first`);
  }

  async #end(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const gone = new Promise<void>((resolve) => child.once("exit", () => resolve()));
    const force = setTimeout(() => child.kill("SIGKILL"), STOP_DEADLINE_MS);
    child.kill("SIGCONT");
    child.kill(signal);
    await gone;
    clearTimeout(force);
  }
}

/** Returns a log's last lines in reverse: the last has the cause, and summaries quote one line. */
async function logTail(logFile: string): Promise<string> {
  const lines = (await readFile(logFile, "utf8")).trimEnd().split("\n");
  return lines.slice(-8).reverse().join("\n");
}

/** Returns the TLS and account resolver configuration, matching deploy/nats. */
function securityOf(folder: string, accounts: string): string[] {
  return [
    `tls { cert_file: "${folder}/server.pem", key_file: "${folder}/server.key", timeout: 10 }`,
    `resolver { type: full, dir: "${accounts}" }`,
    "authorization { timeout: 10 }",
  ];
}

// A nats-server greets each client with INFO as soon as it serves, JetStream included.
function greets(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1", timeout: 1000 });
    const end = (answer: boolean) => {
      socket.destroy();
      resolve(answer);
    };
    socket.once("data", (bytes) => end(bytes.toString("latin1").startsWith("INFO ")));
    socket.once("error", () => end(false));
    socket.once("timeout", () => end(false));
    socket.once("close", () => end(false));
  });
}
