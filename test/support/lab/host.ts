import { mkdirSync, writeFileSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS, type LabHost, Peer, type PeerPort } from "@ringwall/devenv";
import { type AgentOptions, AgentProcess } from "../kernel/agent-process.ts";
import { Namespace } from "./namespace.ts";

/** What runs on a host. */
export interface HostOptions {
  /** Where its server listens. */
  readonly ports?: readonly PeerPort[];
  /** Gives its agent a guests file, which is empty at first. */
  readonly hasGuests?: boolean;
  /** The options of `startAgent`, if a call has none. */
  readonly agent?: Partial<AgentOptions>;
}

/** A machine of a lab. It can run a real agent, and a server that answers with the machine's name. */
export class Host<Options extends HostOptions = HostOptions>
  extends Namespace
  implements AsyncDisposable
{
  /** For the machine's files. */
  readonly directory: string;
  readonly stateDir: string;
  readonly guestsFile: string;
  readonly options: Options;
  #agent: AgentProcess | undefined;
  #peer: Peer | undefined;

  constructor(host: LabHost, directory: string, options: Options) {
    super(host);
    this.directory = directory;
    this.stateDir = options.agent?.stateDir ?? join(directory, "state");
    this.guestsFile = join(directory, "guests.yaml");
    this.options = options;
    mkdirSync(directory, { recursive: true });
    if (options.hasGuests) writeFileSync(this.guestsFile, "{}");
  }

  /** The agent that started last. It may have ended. */
  get agent(): AgentProcess {
    if (this.#agent === undefined) throw new Error(`no agent was started on ${this.name}`);
    return this.#agent;
  }

  get isAgentRunning(): boolean {
    return this.#agent?.isRunning === true;
  }

  /** The server, which also makes this machine's calls. */
  get peer(): Peer {
    if (this.#peer === undefined) throw new Error(`the server of ${this.name} is not running`);
    return this.#peer;
  }

  /** Starts an agent, without waiting for it. By default, it reaches the lab's control plane. */
  startAgent(options: Partial<AgentOptions> = this.options.agent ?? {}): AgentProcess {
    if (this.isAgentRunning) throw new Error(`the agent of ${this.name} is still running`);
    const guests = this.options.hasGuests ? ["--guests", this.guestsFile] : [];
    this.#agent = new AgentProcess(this.host, {
      stateDir: this.stateDir,
      natsUrl: BUS_URLS.v4,
      ...options,
      args: [...guests, ...(options.args ?? [])],
    });
    return this.#agent;
  }

  /** Ends the agent, if one runs, with SIGTERM or SIGKILL. */
  async stopAgent(how: "stop" | "crash" = "stop"): Promise<void> {
    await this.#agent?.[how]();
  }

  /** Replaces the guests file. */
  async listGuests(entries: object): Promise<void> {
    await writeFile(`${this.guestsFile}.new`, JSON.stringify(entries));
    await rename(`${this.guestsFile}.new`, this.guestsFile);
  }

  async startServer(): Promise<void> {
    this.#peer ??= await Peer.start(this.host, this.options.ports ?? []);
  }

  async killServer(): Promise<void> {
    await this.#peer?.[Symbol.asyncDispose]();
    this.#peer = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.stopAgent("crash"), this.killServer()]);
  }
}
