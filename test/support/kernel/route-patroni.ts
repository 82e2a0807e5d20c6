/** Debian's Patroni, etcd and PostgreSQL on the hosts of a `RouteFleet`. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inNetns } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { DEADLINE_MS } from "../lab/lab.ts";
import { monotonicMs } from "./route-client-calls.ts";
import { AS_POSTGRES, DB, guideFile, postgresFolder, REPLICA } from "./route-database.ts";
import type { RouteFleet } from "./route-fleet.ts";
import type { RouteHost, RouteHostOptions } from "./route-host.ts";

const ETCD = "10.1.0.200";

export const PATRONI_PACKAGES: readonly string[] = [
  "etcd-server",
  "patroni",
  "postgresql",
  "python3-etcd",
];

export function hasPatroni(): boolean {
  return postgresFolder() !== undefined && ["/usr/bin/patroni", "/usr/bin/etcd"].every(existsSync);
}

/** The guide's annotations, without those of nginx. */
export function patroniAnnotations(): string {
  return guideFile("db.annotations").replace(/\[shop\/api\].*/s, "");
}

/** A host whose Patroni runs PostgreSQL, and gives its leader the default 30 s. */
export class PatroniHost implements AsyncDisposable {
  readonly host: RouteHost;
  readonly #directory: string;
  readonly #address: string;
  #patroni: ChildProcess | undefined;

  private constructor(host: RouteHost, directory: string) {
    this.host = host;
    this.#directory = directory;
    this.#address = host.host.addresses[0]?.split("/")[0] ?? "";
  }

  /** Adds etcd, the primary `db-1` and its standby `db-2`. Dispose of `cleanup` before the fleet. */
  static async startPair(
    fleet: RouteFleet,
    cleanup: AsyncDisposableStack,
    more: RouteHostOptions = {},
  ): Promise<[primary: PatroniHost, standby: PatroniHost]> {
    const { netns } = await fleet.net.addHost("etcd", [`${ETCD}/16`]);
    const url = `http://${ETCD}:2379`;
    const data = fleet.file("etcd");
    const urls = ["--listen-client-urls", url, "--advertise-client-urls", url];
    const [binary = "ip", ...args] = inNetns(netns, ["etcd", "--data-dir", data, ...urls]);
    // The lab ends it.
    spawn(binary, args, { stdio: "ignore" });
    const options = { service: `${DB},${REPLICA}`, annotations: patroniAnnotations(), ...more };
    const open = async (name: string) => {
      const directory = await mkdtemp(join(tmpdir(), "ringwall-patroni-"));
      const self = cleanup.use(new PatroniHost(await fleet.add(name, options), directory));
      await self.#configure();
      self.start();
      return self;
    };
    const primary = await open("db-1");
    await primary.until("primary");
    await primary.query("CREATE TABLE writes (at timestamptz DEFAULT now())");
    const standby = await open("db-2");
    await standby.untilStreaming();
    return [primary, standby];
  }

  get name(): string {
    return this.host.name;
  }

  start(): void {
    const command = `cd ${this.#directory}; exec ${AS_POSTGRES} patroni patroni.json >>patroni.log 2>&1`;
    const [binary = "ip", ...args] = this.host.shellCommand(command);
    this.#patroni = spawn(binary, args, { stdio: "ignore" });
  }

  /** Freezes Patroni while PostgreSQL works, or lets it go on. */
  setPaused(isPaused: boolean): void {
    this.#patroni?.kill(isPaused ? "SIGSTOP" : "SIGCONT");
  }

  /** Ends Patroni and PostgreSQL without a word to etcd. */
  async crash(): Promise<void> {
    const patroni = this.#patroni;
    this.#patroni = undefined;
    if (patroni?.kill("SIGKILL")) await once(patroni, "exit");
    await this.#asPostgres("[ ! -e data/postmaster.pid ] || pg_ctl stop -D data -m immediate");
  }

  /** Hands the leader's role to the standby, as an operator does. */
  async switchOverTo(standby: PatroniHost): Promise<void> {
    const names = `--leader ${this.name} --candidate ${standby.name}`;
    await this.#asPostgres(`patronictl -c patroni.json switchover ${names} --force`);
    await standby.until("primary");
  }

  /** Waits until Patroni reports a role, on a path that no check uses. */
  async until(role: "primary" | "replica"): Promise<void> {
    const url = `http://${this.#address}:8008/${role === "primary" ? "read-write" : "read-only"}`;
    const status = () =>
      this.host.sh(`curl -so /dev/null -m 5 --noproxy '*' -w '%{http_code}' ${url}`).catch(String);
    await eventually(`${this.name} is the ${role}`, status, (code) => code === "200", DEADLINE_MS);
  }

  async untilStreaming(): Promise<void> {
    const status = () => this.query("SELECT status FROM pg_stat_wal_receiver").catch(String);
    await eventually(`${this.name} streams`, status, (text) => text === "streaming", DEADLINE_MS);
    await this.until("replica");
  }

  /** Returns when PostgreSQL was last told to become the primary, on the clock of `monotonicMs`. */
  async promotedMs(): Promise<number> {
    const log = await readFile(join(this.#directory, "patroni.log"), "utf8");
    const last = [...log.matchAll(/^([\d.]+) LOG: +received promote request/gm)].at(-1);
    return Number(last?.[1]) * 1000 - Date.now() + monotonicMs();
  }

  async query(statement: string): Promise<string> {
    return (await this.#asPostgres(`psql -XAt -h ${this.#directory} -c '${statement}'`)).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.crash();
    await rm(this.#directory, { recursive: true });
  }

  async #configure(): Promise<void> {
    const [directory, address] = [this.#directory, this.#address];
    const settings = {
      scope: "shop",
      name: this.name,
      etcd3: { hosts: `${ETCD}:2379` },
      restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
      bootstrap: {
        dcs: { loop_wait: 2, postgresql: { use_pg_rewind: true } },
        initdb: ["no-sync", "no-locale", "data-checksums"],
      },
      postgresql: {
        listen: "0.0.0.0:5432",
        connect_address: `${address}:5432`,
        data_dir: join(directory, "data"),
        bin_dir: postgresFolder(),
        pgpass: join(directory, "pgpass"),
        use_unix_socket: true,
        authentication: {
          superuser: { username: "postgres" },
          replication: { username: "postgres" },
        },
        pg_hba: ["all", "replication"].flatMap((database) => [
          `local ${database} all trust`,
          `host ${database} all 0.0.0.0/0 trust`,
        ]),
        basebackup: [{ checkpoint: "fast" }, "no-sync"],
        parameters: {
          unix_socket_directories: directory,
          shared_buffers: "16MB",
          fsync: "off",
          log_line_prefix: "%n ",
          "test.host": this.name,
        },
      },
    };
    await writeFile(join(directory, "patroni.json"), JSON.stringify(settings));
    await this.host.sh(`chown -R postgres ${directory}`);
  }

  #asPostgres(script: string): Promise<string> {
    return this.host.sh(`cd ${this.#directory}
      PATH=${postgresFolder()}:$PATH ${AS_POSTGRES} sh -e <<'END'\n${script}\nEND`);
  }
}
