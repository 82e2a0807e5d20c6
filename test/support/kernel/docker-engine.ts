import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { type ContainerEngine, imageScript } from "./container-engine.ts";
import type { EngineType } from "./container-host.ts";
import { EngineSandbox } from "./engine-sandbox.ts";
import type { Machine } from "./machine.ts";
import { newestEnginesSetup } from "./newest-engines.ts";

type DockerHost = Pick<Machine, "host" | "sh">;

const START_MS = 60_000;

const DEBIAN_COMPOSE_PLUGIN = "/usr/libexec/docker/cli-plugins/docker-compose";
const COMPOSE_PLUGIN = [`${homedir()}/.docker`, "/usr/local/lib/docker", "/usr/libexec/docker"]
  .map((folder) => `${folder}/cli-plugins/docker-compose`)
  .find((path) => existsSync(path));

/** Debian 12 has only Compose 1, which is a program of its own. */
const OLD_COMPOSE_AS_PLUGIN = `#!/bin/sh
[ "$1" = compose ] || exec echo '{"SchemaVersion":"0.1.0","Vendor":"Debian"}'
shift
exec docker-compose "$@"
`;

const VERSIONS = `echo "Running $(docker info -f 'Docker {{.ServerVersion}}, storage {{.Driver}} {{.DriverStatus}}')," \\
  "Compose $(docker compose version --short)"`;

/** A Docker engine in a machine's network namespace. It shares no socket or file with another engine. */
export class DockerEngine implements ContainerEngine {
  readonly socket: string;
  readonly #machine: DockerHost;
  readonly #directory: string;
  readonly #wrapper: readonly string[];
  /** The script that installs the newest engine in the sandbox. Without it, the machine's own runs. */
  readonly #setup: string | undefined;
  #sandbox: EngineSandbox | undefined;
  #ended: Promise<unknown> | undefined;

  private constructor(
    machine: DockerHost,
    directory: string,
    wrapper: readonly string[],
    setup: string | undefined,
  ) {
    this.socket = join(directory, "socket");
    this.#machine = machine;
    this.#directory = directory;
    this.#wrapper = wrapper;
    this.#setup = setup;
  }

  /**
   * Starts the machine's engine with the image `busybox`, made from this machine's program. `wrapper` runs dockerd,
   * and `settings` is its daemon.json.
   */
  static start(
    machine: DockerHost,
    wrapper: readonly string[] = [],
    settings: object = {},
  ): Promise<DockerEngine> {
    return DockerEngine.#start(machine, wrapper, { "storage-driver": "vfs", ...settings });
  }

  /** Starts the newest engine that Debian has, with the containerd image store, Compose and buildx. */
  static async startNewest(machine: DockerHost, settings: object = {}): Promise<DockerEngine> {
    const store = { features: { "containerd-snapshotter": true }, "storage-driver": "native" };
    return DockerEngine.#start(machine, [], { ...store, ...settings }, await newestEnginesSetup());
  }

  static async #start(
    machine: DockerHost,
    wrapper: readonly string[],
    settings: object,
    setup?: string,
  ): Promise<DockerEngine> {
    const directory = await mkdtemp(join(tmpdir(), "docker-"));
    await writeFile(join(directory, "daemon.json"), JSON.stringify(settings));
    await mkdir(join(directory, "cli-plugins"));
    const plugin = join(directory, "cli-plugins/docker-compose");
    if (setup !== undefined) await symlink(DEBIAN_COMPOSE_PLUGIN, plugin);
    else if (COMPOSE_PLUGIN === undefined)
      await writeFile(plugin, OLD_COMPOSE_AS_PLUGIN, { mode: 0o755 });
    else await symlink(COMPOSE_PLUGIN, plugin);
    const engine = new DockerEngine(machine, directory, wrapper, setup);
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
    // The newest client exists only in the sandbox.
    const shell = this.#setup === undefined ? this.#machine : this.#sandbox;
    if (shell === undefined) throw new Error("the machine has no power");
    return shell.sh(`unset DOCKER_CONTEXT
      export DOCKER_HOST=unix://${this.socket} DOCKER_CONFIG=${this.#directory}\n${script}`);
  }

  async networkNamespace(container: string): Promise<string> {
    const pid = await this.sh(`docker inspect -f '{{.State.Pid}}' ${container}`);
    return `${this.#sandbox?.root}/proc/${pid.trim()}/ns/net`;
  }

  async stop(): Promise<void> {
    await this.#sandbox?.sh("kill $(cat /run/docker.pid)");
    await this.#ended;
  }

  async cutPower(): Promise<void> {
    await this.#sandbox?.[Symbol.asyncDispose]();
    await this.#ended;
    this.#sandbox = undefined;
  }

  async resume(): Promise<void> {
    // With its own /run, dockerd starts its own containerd.
    this.#sandbox ??= await EngineSandbox.open(
      this.#machine.host.netns,
      this.#wrapper,
      this.#setup,
    );
    const sandbox = this.#sandbox;
    this.#ended = sandbox.startDaemon(`cd ${this.#directory}
      exec dockerd --config-file daemon.json --data-root $PWD/data \
        --exec-opt native.cgroupdriver=cgroupfs --host unix://${this.socket}`);
    const ask = () =>
      this.sh(`test -S ${this.socket}; docker ps >/dev/null`).catch(
        () => `down: ${sandbox.log.slice(-500)}`,
      );
    await eventually("dockerd answers", ask, (text) => text === "", START_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Removing the containers removes their cgroups, which would outlast the namespaces.
    await this.sh("docker rm --force $(docker ps --all --quiet)").catch(() => undefined);
    await this.cutPower();
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

export const NEWEST_DOCKER: EngineType = { start: (machine) => DockerEngine.startNewest(machine) };
