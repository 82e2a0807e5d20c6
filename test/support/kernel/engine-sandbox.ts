import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { runTool } from "@ringwall/devenv";

/**
 * The namespaces of a container engine on a test machine: the machine's network, with a /run and a
 * process table of its own. Closing it kills every process in it, as a power cut does.
 */
export class EngineSandbox implements AsyncDisposable {
  /** What its daemons have printed. */
  log = "";
  readonly #netns: string;
  readonly #holder: ChildProcess;
  readonly #ended: Promise<unknown>;

  private constructor(netns: string, wrapper: readonly string[], setup: string) {
    this.#netns = netns;
    // The shell is process 1, and reaps orphans while it waits.
    const script = `mount -t tmpfs tmpfs /run; ${setup}\necho ready; sleep infinity & wait`;
    // Unlike `ip netns exec`, nsenter keeps /sys, where the cgroups are mounted.
    const isolate = ["unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", script];
    this.#holder = spawn("nsenter", [`--net=/run/netns/${netns}`, ...wrapper, ...isolate], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.#ended = once(this.#holder, "close");
  }

  /** `wrapper` runs the sandbox, and `setup` is a script that runs in it first. */
  static async open(
    netns: string,
    wrapper: readonly string[] = [],
    setup = "",
  ): Promise<EngineSandbox> {
    const sandbox = new EngineSandbox(netns, wrapper, setup);
    await new Promise((resolve, reject) => {
      sandbox.#holder.stdout?.once("data", resolve);
      sandbox.#ended.then(() => reject(new Error("the engine's sandbox did not start")), reject);
    });
    return sandbox;
  }

  /** The sandbox's root directory, as seen from outside. */
  get root(): string {
    return `/proc/${this.#holder.pid}/root`;
  }

  /** Runs a shell script in the sandbox, and stops at the first command that fails. */
  sh(script: string): Promise<string> {
    return runTool("nsenter", this.#enter(script));
  }

  /** Starts a daemon. The promise resolves when it has ended. */
  startDaemon(script: string): Promise<unknown> {
    const child = spawn("nsenter", this.#enter(script), { stdio: ["ignore", "ignore", "pipe"] });
    child.stderr.on("data", (part) => {
      this.log += part;
    });
    return once(child, "exit");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#holder.kill("SIGKILL");
    await this.#ended;
  }

  #enter(script: string): string[] {
    const own = `/proc/${this.#holder.pid}/ns`;
    const namespaces = [`--net=/run/netns/${this.#netns}`, `--mount=${own}/mnt`];
    return [...namespaces, `--pid=${own}/pid_for_children`, "sh", "-ec", script];
  }
}
