import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { type ContainerEngine, imageScript } from "./container-engine.ts";
import type { EngineType } from "./container-host.ts";
import { EngineSandbox } from "./engine-sandbox.ts";
import type { Machine } from "./machine.ts";
import { newestEnginesSetup } from "./newest-engines.ts";

const START_MS = 60_000;

/** The sandbox has no systemd, and the machine's limits may be below Podman's defaults. */
const SETTINGS = `[containers]
default_ulimits = []
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
[network]
network_backend = "netavark"
network_config_dir = "/var/lib/containers/networks"
`;
const STORAGE = `[storage]
driver = "vfs"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/storage"
`;
const AS_DOCKER = `#!/bin/sh
[ "$1" = compose ] || exec podman "$@"
shift
exec podman-compose "$@"
`;

const VERSIONS = `echo "Running $(podman --version), $(/usr/lib/podman/netavark --version)"`;

/** A rootful Podman in a machine's network namespace. It shares no socket or file with another engine. */
export class PodmanEngine implements ContainerEngine {
  readonly socket: string;
  readonly #netns: string;
  readonly #directory: string;
  readonly #setup: string;
  #sandbox: EngineSandbox | undefined;
  #ended: Promise<unknown> | undefined;

  private constructor(netns: string, directory: string, setup: string) {
    this.socket = join(directory, "socket");
    this.#netns = netns;
    this.#directory = directory;
    this.#setup = setup;
  }

  /** Starts the API service of the machine's Podman, with the image `busybox`. `setup` runs in its sandbox first. */
  static async start({ host }: Pick<Machine, "host">, setup = ""): Promise<PodmanEngine> {
    const directory = await mkdtemp(join(tmpdir(), "podman-"));
    for (const folder of ["bin", "data"]) await mkdir(join(directory, folder));
    await writeFile(join(directory, "containers.conf"), SETTINGS);
    await writeFile(join(directory, "storage.conf"), STORAGE);
    await writeFile(join(directory, "bin/docker"), AS_DOCKER, { mode: 0o755 });
    const engine = new PodmanEngine(host.netns, directory, setup);
    try {
      await engine.resume();
      await engine.sh(imageScript("busybox", `${directory}/image`, ["busybox"]));
      process.stdout.write(await engine.sh(VERSIONS));
      return engine;
    } catch (error) {
      await engine[Symbol.asyncDispose]();
      throw error;
    }
  }

  async sh(script: string): Promise<string> {
    if (this.#sandbox === undefined) throw new Error("the machine has no power");
    return this.#sandbox.sh(this.#withSettings(script));
  }

  async networkNamespace(container: string): Promise<string> {
    const pid = await this.sh(`podman container inspect -f '{{.State.Pid}}' ${container}`);
    return `${this.#sandbox?.root}/proc/${pid.trim()}/ns/net`;
  }

  async stop(): Promise<void> {
    await this.sh("kill $(cat /run/podman.pid)");
    await this.#ended;
  }

  async cutPower(): Promise<void> {
    await this.#sandbox?.[Symbol.asyncDispose]();
    await this.#ended;
    this.#sandbox = undefined;
  }

  async resume(): Promise<void> {
    const isBoot = this.#sandbox === undefined;
    const setup = `mount -t tmpfs tmpfs /dev/shm; mkdir -p /var/lib/containers
      mount --bind ${this.#directory}/data /var/lib/containers
      ${this.#setup}`;
    this.#sandbox ??= await EngineSandbox.open(this.#netns, [], setup);
    // As podman-restart.service does.
    if (isBoot) await this.sh("podman start --all --filter restart-policy=always");
    await rm(this.socket, { force: true });
    const serve = `echo $$ >/run/podman.pid; exec podman system service --time 0 unix://${this.socket}`;
    this.#ended = this.#sandbox.startDaemon(this.#withSettings(serve));
    const ask = () => existsSync(this.socket) || this.#sandbox?.log;
    await eventually("Podman listens", ask, (answer) => answer === true, START_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.sh("podman rm --all --force --time 0").catch(() => undefined);
    await this.cutPower();
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }

  #withSettings(script: string): string {
    const folder = this.#directory;
    return `export PATH=${folder}/bin:$PATH CONTAINERS_CONF=${folder}/containers.conf
      export CONTAINERS_STORAGE_CONF=${folder}/storage.conf PODMAN_IGNORE_CGROUPSV1_WARNING=1\n${script}`;
  }
}

/** The newest Podman that Debian has, whose netavark writes nftables rules. */
export const NEWEST_PODMAN: EngineType = {
  start: async (machine) => PodmanEngine.start(machine, await newestEnginesSetup()),
};
