import { mkdir, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS, inNetns, type LabHost, Peer, type PeerPort, runTool } from "@ringwall/devenv";
import { type AgentOptions, AgentProcess } from "./agent-process.ts";
import { annotationsFile, type Description } from "./route-annotations.ts";

/** The hosts file that every host starts with. */
export const HOSTS_FILE = "127.0.0.1 localhost\n# kept by hand\n10.1.9.9  printer\n";

/** Options of `RouteFleet.add`. */
export interface RouteHostOptions {
  /** What it serves, with commas between several. Its role is the first one's name, or else `hv`. */
  readonly service?: string;
  /** Gives its agent a guests file. */
  readonly hasGuests?: boolean;
  /** Admits it as a Kubernetes node. */
  readonly isNode?: boolean;
  readonly hasV6?: boolean;
  /** A string is a file with a heading for each service. */
  readonly annotations?: Description | string;
  /** Where its server listens. */
  readonly ports?: readonly PeerPort[];
  readonly agent?: Partial<AgentOptions>;
}

/** What a host knows of a `RouteGuest`. */
interface ListedGuest extends Pick<RouteHost, "name" | "edition" | "killServer"> {
  readonly entry: object;
  readonly options: Pick<RouteHostOptions, "service">;
}

/** A host with a real agent, and with a server that answers with the host's name. */
export class RouteHost {
  readonly host: LabHost;
  readonly stateDir: string;
  readonly hostsFile: string;
  readonly annotationsFile: string;
  readonly guests: ListedGuest[] = [];
  readonly options: RouteHostOptions;
  readonly #guestsFile: string;
  #agent: AgentProcess | undefined;
  #peer: Peer | undefined;
  #annotations: Description | string = {};
  #edition = 0;

  private constructor(host: LabHost, directory: string, options: RouteHostOptions) {
    this.host = host;
    this.stateDir = join(directory, "state");
    this.hostsFile = join(directory, "hosts");
    this.annotationsFile = join(directory, "annotations");
    this.#guestsFile = join(directory, "guests.json");
    this.options = options;
  }

  /** Starts the server, and then the agent. */
  static async start(
    host: LabHost,
    directory: string,
    options: RouteHostOptions,
  ): Promise<RouteHost> {
    const self = new RouteHost(host, directory, options);
    await mkdir(self.stateDir, { recursive: true });
    await writeFile(self.hostsFile, HOSTS_FILE);
    // A connection that is older than tracking can stall at the first policy, and the agent's would be one.
    await self.sh(
      "nft 'table inet tracked { chain out { type filter hook output priority 0; ct state new; }; }'",
    );
    await self.listGuests();
    await self.annotate(options.annotations ?? {});
    await self.startServer();
    self.startAgent();
    return self;
  }

  get name(): string {
    return this.host.name;
  }

  get edition(): string {
    return String(this.#edition);
  }

  get annotations(): Description | string {
    return this.#annotations;
  }

  /** The running agent, if there is one. */
  get agent(): AgentProcess | undefined {
    return this.#agent;
  }

  /** The server, which also makes this host's calls. */
  get peer(): Peer {
    if (this.#peer === undefined) throw new Error(`the server of ${this.name} is not running`);
    return this.#peer;
  }

  /** Replaces the annotations. An address event makes the agent read them at once. */
  async annotate(annotations: Description | string): Promise<void> {
    this.#annotations = annotations;
    this.#edition += 1;
    await writeFile(`${this.annotationsFile}.new`, annotationsFile(annotations, this.edition));
    await this.sh(`mv ${this.annotationsFile}.new ${this.annotationsFile}
      ip address add 127.0.0.9/8 dev lo; ip address del 127.0.0.9/8 dev lo`);
  }

  /** Writes the guests file. */
  async listGuests(
    entries: object = Object.fromEntries(this.guests.map(({ name, entry }) => [name, entry])),
  ): Promise<void> {
    await writeFile(`${this.#guestsFile}.new`, JSON.stringify(entries));
    await rename(`${this.#guestsFile}.new`, this.#guestsFile);
  }

  startAgent({ main, args = [] }: Partial<AgentOptions> = this.options.agent ?? {}): void {
    const { service, hasGuests } = this.options;
    const own = this.host.addresses.map((address) => address.split("/")[0]);
    this.#agent ??= new AgentProcess(this.host, {
      stateDir: this.stateDir,
      natsUrl: BUS_URLS.v4,
      args: [
        ...(service ? ["--services", service, "--annotations", this.annotationsFile] : []),
        ...(hasGuests ? ["--guests", this.#guestsFile, "--addresses", own.join()] : []),
        ...args,
      ],
      environment: { RINGWALL_HOSTS_FILE: this.hostsFile },
      ...(main !== undefined && { main }),
    });
  }

  async stopAgent(how: "stop" | "crash" = "stop"): Promise<void> {
    await this.#agent?.[how]();
    this.#agent = undefined;
  }

  async startServer(): Promise<void> {
    this.#peer ??= await Peer.start(this.host, this.options.ports ?? []);
  }

  async killServer(): Promise<void> {
    await this.#peer?.[Symbol.asyncDispose]();
    this.#peer = undefined;
  }

  /** Drops all packets to and from the host, as a pulled cable does, or stops doing so. */
  async setCut(isCut: boolean): Promise<void> {
    const chain = (hook: string) =>
      `chain ${hook} { type filter hook ${hook} priority -500; policy drop; }`;
    await this.sh(
      isCut
        ? `nft 'table inet cut { ${chain("input")}; ${chain("output")}; }'`
        : "nft delete table inet cut",
    );
  }

  /** Runs a shell script on the host, with its own /etc/hosts. Rejects if a command fails. */
  sh(script: string): Promise<string> {
    const [binary = "ip", ...rest] = this.shellCommand(script);
    return runTool(binary, rest);
  }

  /** Returns the command line that `sh` runs. */
  shellCommand(script: string): string[] {
    // `ip netns exec` makes a mount namespace, so the machine's own file stays as it is.
    const setup = `mount --bind ${this.hostsFile} /etc/hosts; export RINGWALL_STATE_DIR=${this.stateDir}`;
    return inNetns(this.host.netns, ["sh", "-ec", `${setup}\n${script}`]);
  }
}
