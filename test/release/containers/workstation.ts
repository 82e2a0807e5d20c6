import { chown, cp, mkdtemp, rm } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@ringwall/testkit";
import { cleanEnvironment } from "../../support/cli/command.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { Terminal } from "./terminal.ts";

export const PROJECT = "ringwall-containers";
export const IMAGE = "ringwall:local";
export const CLI = "docker compose run --rm ringwall";
export const CONSOLE_URL = /http:\/\/127\.0\.0\.1:\d+\/\?token=\S+(?=\n)/;

/** Neither root nor the image's user. */
const ORDINARY_USER = 1234;

/**
 * Runs documented commands unchanged. Variables give them their own Compose project, ports, network
 * and folder, so they leave a developer's containers and files alone.
 */
export class Workstation implements AsyncDisposable {
  /** The home folder, and the CLI container's working directory. */
  readonly home: string;
  readonly variables: Readonly<Record<string, string>>;
  #foreground: Terminal | undefined;

  private constructor(home: string, variables: Readonly<Record<string, string>>) {
    this.home = home;
    this.variables = variables;
  }

  static async create(): Promise<Workstation> {
    const home = await mkdtemp(join(tmpdir(), `${PROJECT}-`));
    await cp(join(ROOT, "deploy/example"), join(home, "deploy/example"), { recursive: true });
    if (process.getuid?.() === 0) await chown(home, ORDINARY_USER, ORDINARY_USER);
    return new Workstation(home, {
      COMPOSE_PROJECT_NAME: PROJECT,
      RINGWALL_NATS_PORT: String(await freePort()),
      RINGWALL_CONSOLE_PORT: String(await freePort()),
      RINGWALL_OTLP_PORT: String(await freePort()),
      RINGWALL_FLEET: "172.30.79",
      RINGWALL_WORK_DIR: home,
    });
  }

  /** The output of the command that `start` ran last. */
  get log(): string {
    return this.#foreground?.output ?? "";
  }

  /** Interrupts the previous long-running command, and starts this one. */
  async start(command: string, variables: NodeJS.ProcessEnv = {}): Promise<Terminal> {
    await this.stop();
    this.#foreground = this.#open(command, variables);
    return this.#foreground;
  }

  /** Interrupts the long-running command. */
  async stop(): Promise<void> {
    await this.#foreground?.interrupt();
  }

  /** Runs a command in a second terminal and returns its standard output. Throws if it fails. */
  run(command: string): Promise<string> {
    return this.#open(command).result();
  }

  #open(command: string, variables: NodeJS.ProcessEnv = {}): Terminal {
    return new Terminal(command, {
      DOCKER_CONFIG: join(homedir(), ".docker"),
      ...cleanEnvironment(),
      HOME: this.home,
      ...this.variables,
      ...variables,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#foreground?.kill();
    await rm(this.home, { recursive: true, force: true });
  }
}
