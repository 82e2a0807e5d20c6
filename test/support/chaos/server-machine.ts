import { readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { inNetns, type LabHost, runTool } from "@ringwall/devenv";
import { natsServerBinary } from "@ringwall/testkit";
import { MAIN, NODE } from "../cli/command.ts";
import { Daemon } from "./daemon.ts";
import { SmallDisk } from "./small-disk.ts";

const DISK_MEGABYTES = 64;
const RESTART_MS = 2000;
const CLOCK = new URL("./stepped-clock.mjs", import.meta.url).href;
const OFFSET_FILE = "clock-offset";

/** Returns a command that executes the rest of its arguments under another host name. */
function withHostname(name: string): string[] {
  return ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', name];
}

/** One server of an installation: its NATS and control plane, with a network and a disk of its own. */
export class ServerMachine {
  readonly address: string;
  /** The folder that `ringwall server init` wrote for it. */
  readonly directory: string;
  readonly nats: Daemon;
  readonly controlPlane: Daemon;
  readonly disk: SmallDisk;
  readonly #netns: string;
  readonly #healthPort: string;

  private constructor(
    host: LabHost,
    directory: string,
    disk: SmallDisk,
    variables: NodeJS.ProcessEnv,
  ) {
    this.address = host.addresses[0]?.split("/")[0] ?? "";
    this.directory = directory;
    this.disk = disk;
    this.#netns = host.netns;
    this.#healthPort = variables.RINGWALL_HTTP_PORT ?? "";
    const place = { netns: host.netns, directory };
    this.nats = new Daemon({
      ...place,
      // As in the unit ringwall-nats.service.
      command: ["bash", "nats-watchdog.sh", natsServerBinary(), "--config", "nats.conf"],
      restartMs: RESTART_MS,
      logFile: join(directory, "nats.log"),
    });
    this.controlPlane = new Daemon({
      ...place,
      command: [...withHostname(this.address), NODE, MAIN, "serve", "--instance", host.name],
      logFile: join(directory, "control-plane.log"),
      environment: {
        ...variables,
        RINGWALL_REVOCATIONS_DIR: join(disk.directory, "journals"),
        NODE_OPTIONS: `--import=${CLOCK}`,
        CLOCK_OFFSET_FILE: OFFSET_FILE,
      },
    });
  }

  /** Prepares a server's folder to run on `host`. Starts nothing. */
  static async install(host: LabHost, directory: string): Promise<ServerMachine> {
    const disk = await SmallDisk.mount(DISK_MEGABYTES);
    if (typeof disk === "string") throw new Error(disk);
    await rm(join(directory, "data"), { recursive: true, force: true });
    await symlink(disk.directory, join(directory, "data"));
    await writeFile(join(directory, OFFSET_FILE), "0");
    const variables = parseEnv(await readFile(join(directory, "control-plane.env"), "utf8"));
    return new ServerMachine(host, directory, disk, variables);
  }

  get url(): string {
    return `nats://${this.address}:4222`;
  }

  start(): void {
    this.nats.start();
    this.controlPlane.start();
  }

  async kill(): Promise<void> {
    await Promise.all([this.nats.kill(), this.controlPlane.kill()]);
  }

  /** Sends a signal to both processes, such as SIGSTOP. */
  signal(signal: NodeJS.Signals): void {
    this.nats.signal(signal);
    this.controlPlane.signal(signal);
  }

  /** Deletes everything on the disk. Call it while the server is down. */
  async wipe(): Promise<void> {
    const { directory } = this.disk;
    for (const name of await readdir(directory))
      await rm(join(directory, name), { recursive: true });
  }

  /** Silently drops the packets that come from `peers`, until `reconnect`. */
  async dropFrom(peers: readonly ServerMachine[]): Promise<void> {
    const addresses = peers.map(({ address }) => address).join(", ");
    await this.#nft(`table inet faults {
      chain input { type filter hook input priority 0; ip saddr { ${addresses} } drop; }
    }`);
  }

  async reconnect(): Promise<void> {
    await this.#nft("flush ruleset");
  }

  /**
   * Sets the control plane's clock to the true time plus `offsetMs`. That of nats-server cannot be
   * set: Go reads it without the C library, and a time namespace shifts only the monotonic clocks.
   */
  async setClock(offsetMs: number): Promise<void> {
    await writeFile(join(this.directory, OFFSET_FILE), String(offsetMs));
    this.controlPlane.signal("SIGUSR2");
  }

  /** Returns the control plane's `/readyz` page, or why it does not answer. */
  readiness(): Promise<string> {
    const script =
      'exec 3<>/dev/tcp/127.0.0.1/$0 && printf "GET /readyz HTTP/1.0\\r\\n\\r\\n" >&3 && cat <&3';
    return this.#run(["timeout", "5", "bash", "--norc", "-c", script, this.#healthPort]).catch(
      String,
    );
  }

  async #nft(script: string): Promise<void> {
    await this.#run(["nft", "-f", "-"], `${script}\n`);
  }

  #run(command: readonly string[], input?: string): Promise<string> {
    const [binary = "", ...args] = inNetns(this.#netns, command);
    return runTool(binary, args, input);
  }
}
