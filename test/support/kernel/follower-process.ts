import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { fromJsonString } from "@bufbuild/protobuf";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";
import { program } from "../programs.ts";

/** The real follower, on a test's own sockets and with a test's own list. */
export class FollowerProcess implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #listPath: string;
  readonly #ended: Promise<unknown>;
  /** Everything that the follower has printed so far. */
  log = "";

  /** `command` is Node's arguments. Default: the program that the unit runs. */
  constructor(
    sockets: readonly [string, ...string[]],
    listPath: string,
    command: readonly string[] = [program("container-follower")],
  ) {
    this.#listPath = listPath;
    const settings = {
      RINGWALL_CONTAINER_SOCKETS: sockets.join(),
      RINGWALL_CONTAINER_LIST: listPath,
      // Beside the list's directory, which ends with the follower.
      STATE_DIRECTORY: `${dirname(listPath)}-state`,
    };
    this.#child = spawn(process.execPath, command, {
      stdio: ["ignore", "ignore", "pipe"],
      env: { ...process.env, ...settings },
    });
    this.#child.stderr?.on("data", (part) => {
      this.log += part;
    });
    this.#ended = once(this.#child, "close");
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Returns the list, or undefined if there is none. */
  async read(): Promise<ContainerList | undefined> {
    const text = await readFile(this.#listPath, "utf8").catch(() => undefined);
    return text === undefined ? undefined : fromJsonString(ContainerListSchema, text);
  }

  /** Runs `work` while the follower is frozen, so that the agent learns nothing of it. */
  async whileFrozen(work: () => Promise<void>): Promise<void> {
    this.#child.kill("SIGSTOP");
    try {
      await work();
    } finally {
      this.#child.kill("SIGCONT");
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#ended;
  }
}
