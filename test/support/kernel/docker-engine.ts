import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import type { Machine } from "./machine.ts";

type DockerHost = Pick<Machine, "host" | "sh">;

const START_MS = 60_000;

/** A Docker engine in a machine's network namespace. It shares no socket or file with another engine. */
export class DockerEngine implements AsyncDisposable {
  readonly #machine: DockerHost;
  readonly #directory: string;
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  #log = "";

  private constructor(machine: DockerHost, directory: string, wrapper: readonly string[]) {
    this.#machine = machine;
    this.#directory = directory;
    // With its own /run, dockerd starts its own containerd. The PID namespace ends all of them together.
    const script = `mount -t tmpfs tmpfs /run; cd ${directory}
      exec dockerd --config-file daemon.json --data-root $PWD/data --storage-driver vfs \
        --exec-opt native.cgroupdriver=cgroupfs --host unix://$PWD/socket`;
    // Unlike `ip netns exec`, nsenter keeps /sys, where the cgroups are mounted.
    const isolate = ["unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", script];
    this.#child = spawn(
      "nsenter",
      [`--net=/run/netns/${machine.host.netns}`, ...wrapper, ...isolate],
      {
        stdio: ["ignore", "ignore", "pipe"],
      },
    );
    this.#child.stderr?.on("data", (part) => {
      this.#log += part;
    });
    this.#ended = once(this.#child, "close");
  }

  /** Starts an engine with the image `busybox`, made from this machine's program. `wrapper` runs dockerd. */
  static async start(machine: DockerHost, wrapper: readonly string[] = []): Promise<DockerEngine> {
    const directory = await mkdtemp(join(tmpdir(), "docker-"));
    await writeFile(join(directory, "daemon.json"), "{}");
    const engine = new DockerEngine(machine, directory, wrapper);
    try {
      const ask = () =>
        engine.sh("docker ps --quiet").catch(() => `down: ${engine.#log.slice(-500)}`);
      await eventually("dockerd answers", ask, (text) => text === "", START_MS);
      await engine.sh(`mkdir -p ${directory}/image/bin; cd ${directory}/image
        cp "$(command -v busybox)" bin/
        for name in httpd wget; do ln -s busybox bin/$name; done
        for library in $(ldd bin/busybox | grep -o '/[^ ]*'); do cp --parents -L $library .; done
        echo served > index.html
        tar -c . | docker import - busybox`);
      return engine;
    } catch (error) {
      await engine[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs a shell script on the machine, in which `docker` uses this engine. */
  sh(script: string): Promise<string> {
    return this.#machine.sh(`unset DOCKER_CONTEXT
      export DOCKER_HOST=unix://${this.#directory}/socket DOCKER_CONFIG=${this.#directory}\n${script}`);
  }

  /** Returns the path of a container's network namespace. */
  async networkNamespace(container: string): Promise<string> {
    const pid = await this.sh(`docker inspect -f '{{.State.Pid}}' ${container}`);
    return `/proc/${this.#child.pid}/root/proc/${pid.trim()}/ns/net`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Removing the containers removes their cgroups, which would outlast the namespaces.
    await this.sh("docker rm --force $(docker ps --all --quiet)").catch(() => undefined);
    this.#child.kill("SIGKILL");
    await this.#ended;
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
