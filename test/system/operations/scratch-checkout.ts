import { type ChildProcess, execFile, spawn } from "node:child_process";
import { cp, mkdir, mkdtemp, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { eventually, freePort } from "@ringwall/testkit";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import { askedFiles, type CommandBlock } from "../../support/docs/commands.ts";
import { ROOT } from "../../support/plane/paths.ts";

/** Directories that documented commands write to. They are copied; everything else is symlinked. */
const WRITTEN = ["examples"];
const LEFT_OUT = [".git", ".ringwall", ".turbo", "dist"];
const SYNCED_MS = 120_000;

/** Exit code and combined output of a script. */
export interface Said {
  readonly code: number;
  readonly said: string;
}

/** A scratch checkout for running documented commands while `npm start` runs in the background. */
export class ScratchCheckout implements AsyncDisposable {
  readonly root: string;
  readonly #home: string;
  readonly #port: number;
  #start: ChildProcess | undefined;
  #ended: Promise<unknown> = Promise.resolve();

  private constructor(home: string, port: number) {
    this.#home = home;
    this.root = join(home, "ringwall");
    this.#port = port;
  }

  /**
   * Creates the checkout, runs `npm start` in it and waits until every workload is SYNCED. `writeState`
   * fills the state directory first.
   */
  static async start(writeState?: (stateDir: string) => Promise<void>): Promise<ScratchCheckout> {
    const home = await mkdtemp(join(tmpdir(), "ringwall-reader-"));
    const checkout = new ScratchCheckout(home, await freePort());
    try {
      await checkout.#fill();
      await writeState?.(checkout.#stateDir);
      await checkout.#npmStart();
      // Put the admin's keys where the Compose instructions put them.
      const keys = join(checkout.#stateDir, "keys", "admin");
      await cp(keys, join(home, ".ringwall-admin"), { recursive: true });
      return checkout;
    } catch (error) {
      // `npm start` has its own process group, so nothing else would stop it.
      await checkout[Symbol.asyncDispose]();
      throw error;
    }
  }

  get #stateDir(): string {
    return join(this.root, ".ringwall", "dev");
  }

  async #fill(): Promise<void> {
    await mkdir(this.root);
    // `ringwall` is the installed command, and `npx ringwall` that of the checkout.
    await mkdir(join(this.#home, "bin"));
    const script = `#!/bin/sh\nexec '${NODE}' '${MAIN}' "$@"\n`;
    await writeFile(join(this.#home, "bin", "ringwall"), script, { mode: 0o755 });
    for (const name of await readdir(ROOT)) {
      const place = join(this.root, name);
      if (WRITTEN.includes(name)) await cp(join(ROOT, name), place, { recursive: true });
      else if (!LEFT_OUT.includes(name)) await symlink(join(ROOT, name), place);
    }
  }

  async #npmStart(): Promise<void> {
    let shown = "";
    const options = { cwd: this.root, env: this.#environment(), detached: true } as const;
    const child = spawn("npm", ["start"], { ...options, stdio: ["ignore", "pipe", "pipe"] });
    this.#start = child;
    this.#ended = new Promise((resolve) => child.once("close", resolve));
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        shown += text;
      });
    }
    const ready = () => {
      if (child.exitCode !== null) throw new Error(`npm start ended:\n${shown}`);
      return shown.includes("every workload is SYNCED");
    };
    await eventually("npm start shows every workload SYNCED", ready, Boolean, SYNCED_MS);
  }

  /** Runs a page's commands verbatim, in the directory that the page assumes. */
  async run({ page, text }: Pick<CommandBlock, "page" | "text">): Promise<Said> {
    const folder = page.startsWith("examples/") ? dirname(page) : ".";
    const cwd = join(this.root, folder);
    for (const file of askedFiles(page)) await writeFile(join(cwd, file.name), file.text);
    const env = { ...this.#environment(), HOME: this.#home };
    // A top-level bash whose input is a socket reads the bashrc files, as it does under sshd.
    const args = ["--norc", "-euo", "pipefail", "-c", text];
    return new Promise((resolve) => {
      execFile("bash", args, { cwd, env }, (error, stdout, stderr) => {
        resolve({ code: Number(error?.code ?? 0), said: `${stdout}${stderr}` });
      });
    });
  }

  /** Stops `npm start` with SIGINT and keeps the checkout. */
  async stop(): Promise<void> {
    const { pid, exitCode } = this.#start ?? {};
    this.#start = undefined;
    if (pid !== undefined && exitCode === null) process.kill(-pid, "SIGINT");
    await this.#ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await rm(this.#home, { recursive: true, force: true });
  }

  #environment(): NodeJS.ProcessEnv {
    const environment = cleanEnvironment();
    return {
      ...environment,
      PATH: [join(this.#home, "bin"), join(ROOT, "node_modules", ".bin"), environment.PATH].join(
        delimiter,
      ),
      // A documented `kubectl` must never reach the developer's own cluster.
      KUBECONFIG: join(this.#home, "no-kubeconfig"),
      RINGWALL_DEV_PORT: String(this.#port),
      RINGWALL_DEV_STATE_DIR: this.#stateDir,
    };
  }
}
