import { execFile, fork } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { startNats } from "@ringwall/testkit";
import { storeFlowRecords } from "../../support/browser/recorded-plane.ts";
import { document } from "../../support/chaos/estate.ts";
import { NODE } from "../../support/cli/command.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { cpuMs } from "../../support/process-figures.ts";
import { Estate } from "./estate.ts";

/** The commits before the repo's first one. */
export const OLD_COMMITS = 300;

/** The options that select the declared repo. */
export const REPO = "--repo repo --env prod";
const RESOURCES = "repo/gateways/shop/resources";

/** A control plane in one process, with the estate, its agents and flows, and the installed CLI. */
export class Installation implements AsyncDisposable {
  readonly estate: Estate;
  readonly plane: ControlPlane;
  readonly #started = new AsyncDisposableStack();

  private constructor(estate: Estate, plane: ControlPlane) {
    this.estate = estate;
    this.#started.defer(() => plane.nats.stop());
    this.plane = this.#started.use(plane);
  }

  /** Installs the CLI of each checkout in `roots`, and returns once every workload is SYNCED. */
  static async start(size: number, roots: readonly string[]): Promise<Installation> {
    const nats = await startNats();
    const installation = new Installation(new Estate(size), await ControlPlane.start({ nats }));
    try {
      await installation.#fill(roots);
      return installation;
    } catch (error) {
      await installation[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The CPU time that the services and NATS have used. */
  get serverCpuMs(): number {
    const pids = [this.plane.process("control-plane").pid, this.plane.nats.pid];
    return pids.reduce((sum: number, pid) => sum + (pid === undefined ? 0 : cpuMs(pid)), 0);
  }

  /** Returns the file that the command `ringwall` of a checkout's package runs. */
  command(checkout: number): string {
    return join(this.plane.directory, `cli-${checkout}/command.cjs`);
  }

  /** Runs the CLI of a checkout, and returns its output. Throws unless it exits with 0. */
  async ringwall(line: string, checkout = 0, nodeArgs: readonly string[] = []): Promise<string> {
    const { directory, nats } = this.plane;
    const args = [...nodeArgs, this.command(checkout), ...line.split(" ")];
    // No inherited variables: NODE_EXTRA_CA_CERTS, for one, slows every start.
    const env = {
      HOME: directory,
      PATH: process.env.PATH,
      RINGWALL_NATS_URL: nats.url,
      RINGWALL_CONTEXT: nats.keysOf("admin"),
    };
    const options = { cwd: directory, env, maxBuffer: 2 ** 28 };
    const { stdout, stderr } = await promisify(execFile)(NODE, args, options);
    return stdout + stderr;
  }

  /** Writes a file below the CLI's working directory. */
  write(path: string, text: string): void {
    const file = join(this.plane.directory, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** Writes a document of the declared repo. */
  declare(path: string, text: string): void {
    this.write(join(RESOURCES, path), text);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#started.disposeAsync();
  }

  async #fill(roots: readonly string[]): Promise<void> {
    const { estate, plane } = this;
    for (const [at, root] of roots.entries()) {
      const { buildUnpacked } = await import(resolve(root, "scripts/release/unpacked-package.ts"));
      await buildUnpacked(root, join(plane.directory, `cli-${at}`));
    }
    for (let at = 0; at < OLD_COMMITS; at += 1) {
      const group = { kind: "AddressGroup", cidrs: [`198.18.${at % 256}.0/24`] };
      await plane.operator.commit([document("address-group", "partners", group)], `${at}`);
    }
    await this.ringwall("init repo --env prod --gateway shop");
    rmSync(join(plane.directory, RESOURCES), { recursive: true });
    for (const [path, text] of estate.files()) this.declare(path, text);
    await this.ringwall(`apply ${REPO} --no-wait`);
    const { workloads } = estate;
    await plane.operator.reportAll(workloads.filter(({ host }) => host === undefined));
    await plane.operator.reportAll(workloads.filter(({ host }) => host !== undefined));
    await storeFlowRecords(plane.bus, estate.flows());
    const agents = fork(join(import.meta.dirname, "agents.ts"), [
      plane.nats.url,
      `${workloads.length}`,
    ]);
    this.#started.defer(() => void agents.kill("SIGKILL"));
    await plane.synced(workloads.length);
  }
}
