import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { natsServerBinary } from "@ringwall/testkit";
import { type CommandOutcome, cleanEnvironment, MAIN } from "../../support/cli/command.ts";
import { commandBlocks } from "../../support/docs/commands.ts";

/** Returns a random loopback address, so that concurrent tests can use the same ports. */
export function loopbackAddress(): string {
  return `127.${randomInt(1, 255)}.${randomInt(1, 255)}.${randomInt(1, 255)}`;
}

/** Returns the block of docs/setup/install.md that is marked `install=NAME`. */
export function installBlock(name: string): string {
  const block = commandBlocks().find((each) => each.name === `install=${name}`);
  if (block === undefined) throw new Error(`docs/setup/install.md has no block install=${name}`);
  return block.text;
}

/** A shell in an empty home directory, with `ringwall` and `nats-server` on its PATH. */
export class ServerShell implements AsyncDisposable {
  readonly home = mkdtempSync(join(tmpdir(), "ringwall-server-"));
  readonly #environment: NodeJS.ProcessEnv;
  readonly #running = new Set<ChildProcess>();

  constructor(variables: Readonly<Record<string, string>> = {}) {
    const bin = join(this.home, ".bin");
    mkdirSync(bin);
    const script = `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`;
    writeFileSync(join(bin, "ringwall"), script, { mode: 0o755 });
    const natsServer = natsServerBinary();
    if (natsServer.includes("/")) symlinkSync(resolve(natsServer), join(bin, "nats-server"));
    this.#environment = {
      ...cleanEnvironment(),
      PATH: `${bin}:${process.env.PATH}`,
      XDG_CONFIG_HOME: join(this.home, ".config"),
      ...variables,
    };
  }

  /** Runs a script to its end. */
  async run(script: string): Promise<CommandOutcome> {
    const child = spawn("sh", ["-ec", script], { cwd: this.home, env: this.#environment });
    const output = { stdout: "", stderr: "" };
    for (const name of ["stdout", "stderr"] as const) {
      child[name].setEncoding("utf8").on("data", (text: string) => {
        output[name] += text;
      });
    }
    const [code] = await once(child, "close");
    return { code, ...output };
  }

  /** Starts a script with its background jobs. Returns a function that kills them all. */
  start(script: string): () => Promise<void> {
    const child = spawn("sh", ["-ec", `${script}\nwait`], {
      cwd: this.home,
      env: this.#environment,
      detached: true,
    });
    child.stdout.resume();
    child.stderr.resume();
    this.#running.add(child);
    child.once("close", () => this.#running.delete(child));
    return () => this.#kill(child);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running].map((child) => this.#kill(child)));
    rmSync(this.home, { recursive: true, force: true });
  }

  async #kill(child: ChildProcess): Promise<void> {
    if (child.pid === undefined || !this.#running.has(child)) return;
    const closed = once(child, "close");
    process.kill(-child.pid, "SIGKILL");
    await closed;
  }
}
