import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileStore, type PolicyRecord } from "@ringwall/agent";
import { withoutWait } from "@ringwall/cli/testing";
import { Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { type CommandOutcome, MAIN, NODE, runCommand } from "../cli/command.ts";
import { Daemon } from "./daemon.ts";
import { ServerMachine } from "./server-machine.ts";

const ADDRESSES = ["10.77.0.1", "10.77.0.2", "10.77.0.3"];
const START_MS = 180_000;

/** A host with a real agent, which writes its rules to a file. */
export class AgentHost {
  readonly id: string;
  readonly #netns: string;
  readonly #directory: string;
  readonly #address: string;
  #agent: Daemon | undefined;

  constructor(id: string, address: string, netns: string, directory: string) {
    this.id = id;
    this.#address = address;
    this.#netns = netns;
    this.#directory = directory;
  }

  get log(): string {
    return this.#agent?.log ?? "";
  }

  /** Restarts the agent with the URL of one server. It learns the others from that one. */
  async connectTo({ url }: ServerMachine, joinLine?: string): Promise<void> {
    await this.stop();
    const state = ["--workload", this.id, "--state-dir", join(this.#directory, this.id)];
    const host = ["--addresses", this.#address, "--backend", "file", "--nft", "no-nft"];
    this.#agent = new Daemon({
      netns: this.#netns,
      command: [NODE, MAIN, "agent", "run", ...state, ...host],
      directory: this.#directory,
      logFile: join(this.#directory, `${this.id}.log`),
      environment: { RINGWALL_NATS_URL: url, RINGWALL_JOIN: joinLine },
    });
    this.#agent.start();
  }

  /** Reads the policy that the agent has stored. */
  async policy(): Promise<PolicyRecord | undefined> {
    return (await new FileStore(this.id, join(this.#directory, this.id)).load()).record;
  }

  async stop(): Promise<void> {
    await this.#agent?.kill();
  }
}

/**
 * The documented three-server installation, with each server in a network namespace. The CLI and the
 * agents run in a fourth one, from which all servers stay reachable. Needs root.
 */
export class ThreeServers implements AsyncDisposable {
  readonly servers: ServerMachine[] = [];
  readonly hosts: AgentHost[] = [];
  /** Holds the servers' folders, the agents' state and all logs. */
  readonly directory: string;
  /** Set it to keep `directory` after the end. */
  keepsLogs = false;
  readonly #lab: Netlab;
  readonly #office: string;

  private constructor(lab: Netlab, office: string, directory: string) {
    this.#lab = lab;
    this.#office = office;
    this.directory = directory;
  }

  /** Installs and starts the servers, and waits until they are ready. */
  static async start(): Promise<ThreeServers> {
    const lab = await Netlab.open("s");
    const { netns } = await lab.addHost("office", ["10.77.0.100/24"]);
    const site = new ThreeServers(lab, netns, await mkdtemp(join(tmpdir(), "ringwall-servers-")));
    try {
      await site.#install();
      await site.ready();
      return site;
    } catch (error) {
      await site[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Waits until every control plane is ready. */
  async ready(): Promise<void> {
    for (const server of this.servers) {
      const isReady = (page: string) => page.startsWith("HTTP/1.1 200");
      await eventually(`${server.address} is ready`, () => server.readiness(), isReady, START_MS);
    }
  }

  /** Joins one host to each server, as `host-1` and so on, with the label `app=guarded`. */
  async addHosts(): Promise<void> {
    const terms = ["--ids", "host-*", "--uses", "3", "--labels", "app=guarded"];
    const joinLine = (await this.must(["token", "create", ...terms])).trim();
    for (const [index, server] of this.servers.entries()) {
      const id = `host-${index + 1}`;
      const host = new AgentHost(id, `10.78.0.${index + 1}`, this.#office, this.directory);
      this.hosts.push(host);
      await host.connectTo(server, joinLine);
    }
  }

  /** Runs the CLI as the admin. It chooses among all servers, unless `--nats-url` names some. */
  async ringwall(args: readonly string[], stdin = ""): Promise<CommandOutcome> {
    const environment = {
      RINGWALL_CONTEXT: join(this.directory, "cluster", "keys", "admin"),
      XDG_CONFIG_HOME: this.directory,
      HOME: this.directory,
    };
    const wrapper = ["ip", "netns", "exec", this.#office];
    return runCommand(await withoutWait(args), stdin, environment, undefined, wrapper);
  }

  /** Runs the CLI and returns its stdout. Throws unless it exits with 0. */
  async must(args: readonly string[], stdin = ""): Promise<string> {
    const { code, stdout, stderr } = await this.ringwall(args, stdin);
    if (code === 0) return stdout;
    throw new Error(`ringwall ${args.join(" ")} ended with ${code}:\n${stdout}${stderr}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.stop()));
    await Promise.all(this.servers.map((server) => server.kill()));
    await this.#lab[Symbol.asyncDispose]();
    for (const { disk } of this.servers) await disk.unmount();
    if (!this.keepsLogs) await rm(this.directory, { recursive: true, force: true });
  }

  async #install(): Promise<void> {
    const folder = join(this.directory, "cluster");
    const where = ["--cluster", ADDRESSES.join(), "--dir", folder, "--no-systemd"];
    await this.must(["server", "init", ...where]);
    for (const [index, address] of ADDRESSES.entries()) {
      const host = await this.#lab.addHost(`server-${index + 1}`, [`${address}/24`]);
      this.servers.push(await ServerMachine.install(host, join(folder, address)));
    }
    for (const server of this.servers) server.start();
  }
}
