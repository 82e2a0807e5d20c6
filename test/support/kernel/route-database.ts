/** Debian's PostgreSQL and nginx on the hosts of a `RouteFleet`. */
import { spawn } from "node:child_process";
import { existsSync, globSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { askedFiles } from "../docs/commands.ts";
import { DEADLINE_MS } from "../lab/lab.ts";
import type { RouteFleet } from "./route-fleet.ts";
import type { RouteHost } from "./route-host.ts";

export const DB = "shop/db";
export const REPLICA = "shop/replica";
const DATABASE_PAGE = "docs/policies/routes.md";

const NGINX = "/usr/sbin/nginx";
const ROLE_CHECK = join(import.meta.dirname, "route-role-check-main.ts");
export const AS_POSTGRES = "setpriv --reuid postgres --regid postgres --init-groups";

/** Debian keeps the server's programs off the PATH. */
export function postgresFolder(): string | undefined {
  return globSync("/usr/lib/postgresql/*/bin/pg_ctl").map(dirname).at(0);
}

export function hasServers(): boolean {
  return postgresFolder() !== undefined && existsSync(NGINX);
}

/** The rules and outbounds that the guide leaves to its reader. */
export const DATABASE_RULES = `kind: Inventory
name: enforced
selector: role=web|batch|db
mode: enforced
---
kind: Inventory
name: calls
selector: role=web|batch
outbounds: [shop/db, shop/replica, shop/api]
---
kind: Ruleset
name: db
scope: role=web|batch|db
rules: [{ peers: [{ workloads: role=web|batch|db }], entries: [{ protocol: tcp, ports: [5432, 6379, 8008, 8080] }] }]
`;

/** Returns a file of the guide's section on databases. */
export function guideFile(name: "db.annotations" | "db.yaml" | "cache.annotations"): string {
  const file = askedFiles(DATABASE_PAGE).find((each) => each.name === name);
  if (file === undefined) throw new Error(`${DATABASE_PAGE} does not ask for ${name}`);
  return file.text;
}

/** A host with PostgreSQL on port 5432, a check of its role on 8008, and nginx on 8080. */
export class DatabaseHost implements AsyncDisposable {
  readonly host: RouteHost;
  readonly #directory: string;
  /** The address of the other host, which this one follows while it is the standby. */
  readonly #partner: string;

  private constructor(host: RouteHost, directory: string, partner: RouteHost) {
    this.host = host;
    this.#directory = directory;
    this.#partner = partner.host.addresses[0]?.split("/")[0] ?? "";
  }

  /**
   * Adds the primary `db-1` and its streaming standby `db-2`, with the guide's annotations. Dispose of
   * `cleanup` before the fleet, because a killed PostgreSQL leaves shared memory behind.
   */
  static async startPair(
    fleet: RouteFleet,
    cleanup: AsyncDisposableStack,
  ): Promise<[primary: DatabaseHost, standby: DatabaseHost]> {
    const options = {
      service: `${DB},${REPLICA},shop/api`,
      annotations: guideFile("db.annotations"),
    };
    const [one, two] = [await fleet.add("db-1", options), await fleet.add("db-2", options)];
    const open = async (host: RouteHost, partner: RouteHost) =>
      cleanup.use(new DatabaseHost(host, await mkdtemp(join(tmpdir(), "ringwall-db-")), partner));
    const [primary, standby] = [await open(one, two), await open(two, one)];
    await Promise.all([primary.#startDaemons(), standby.#startDaemons()]);
    await primary.#asPostgres(`initdb --no-sync --no-locale --auth trust data
      printf 'host %s all 10.1.0.0/16 trust\\n' all replication >> data/pg_hba.conf`);
    await primary.start();
    await primary.query("CREATE TABLE writes (at timestamptz DEFAULT now())");
    await standby.rebuildAsStandby();
    return [primary, standby];
  }

  get name(): string {
    return this.host.name;
  }

  async start(): Promise<void> {
    const settings = [
      `test.host=${this.name}`,
      "listen_addresses=0.0.0.0",
      `unix_socket_directories=${this.#directory}`,
      `primary_conninfo=host=${this.#partner}`,
      "shared_buffers=16MB",
      "wal_keep_size=64MB",
      "fsync=off",
    ];
    const options = settings.map((setting) => `-c ${setting}`).join(" ");
    await this.#asPostgres(`pg_ctl start -D data -l postgres.log -o '${options}'`);
  }

  /** `immediate` is a crash. */
  async stop(mode: "fast" | "immediate" = "fast"): Promise<void> {
    await this.#asPostgres(`[ ! -e data/postmaster.pid ] || pg_ctl stop -D data -m ${mode}`);
  }

  async promote(): Promise<void> {
    await this.#asPostgres("pg_ctl promote -D data");
  }

  /** Restarts the primary as a standby, which is the first half of a switchover. */
  async demote(): Promise<void> {
    await this.stop();
    await this.#asPostgres("touch data/standby.signal");
    await this.start();
  }

  /** Replaces the data with a copy of the other host's, and waits until it streams from there. */
  async rebuildAsStandby(): Promise<void> {
    await this.stop("immediate");
    await this.#asPostgres(`rm -rf data
      pg_basebackup --no-sync --checkpoint fast -h ${this.#partner} -D data
      touch data/standby.signal`);
    await this.start();
    await this.untilStreaming();
  }

  async untilStreaming(): Promise<void> {
    const status = () => this.query("SELECT status FROM pg_stat_wal_receiver");
    await eventually(`${this.name} streams`, status, (text) => text === "streaming", DEADLINE_MS);
  }

  /** Runs a statement over the Unix socket. */
  async query(statement: string): Promise<string> {
    return (await this.#asPostgres(`psql -XAt -h ${this.#directory} -c '${statement}'`)).trim();
  }

  /** The lab ends the check and nginx. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("immediate");
    await rm(this.#directory, { recursive: true });
  }

  async #startDaemons(): Promise<void> {
    const directory = this.#directory;
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    await writeFile(
      join(directory, "nginx.conf"),
      `pid nginx.pid; events {}
      http {
        access_log off; keepalive_requests 1000000; keepalive_timeout 1h;
        ${temporary.map((kind) => `${kind}_temp_path ${kind};`).join(" ")}
        server { listen 8080; return 200 ${this.name}; }
      }`,
    );
    await this.host.sh(`chown postgres ${directory}
      ${NGINX} -p ${directory} -c nginx.conf -e nginx.log`);
    const check = `exec ${process.execPath} ${ROLE_CHECK} ${directory}`;
    const [binary = "ip", ...args] = this.host.shellCommand(check);
    spawn(binary, args, { stdio: ["ignore", "ignore", "inherit"] });
  }

  #asPostgres(script: string): Promise<string> {
    return this.host.sh(`cd ${this.#directory}
      PATH=${postgresFolder()}:$PATH PGCTLTIMEOUT=${DEADLINE_MS / 1000} ${AS_POSTGRES} sh -e <<'END'\n${script}\nEND`);
  }
}
