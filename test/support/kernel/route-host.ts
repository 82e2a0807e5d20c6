import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Host, type HostOptions } from "../lab/host.ts";
import type { AgentOptions, AgentProcess } from "./agent-process.ts";
import { annotationsFile, type Description } from "./route-annotations.ts";

/** The hosts file that every host starts with. */
export const HOSTS_FILE = "127.0.0.1 localhost\n# kept by hand\n10.1.9.9  printer\n";

/** Options of `RouteFleet.add`. */
export interface RouteHostOptions extends HostOptions {
  /** What it serves, with commas between several. Its role is the first one's name, or else `hv`. */
  readonly service?: string;
  /** Admits it as a Kubernetes node. */
  readonly isNode?: boolean;
  readonly hasV6?: boolean;
  /** A string is a file with a heading for each service. */
  readonly annotations?: Description | string;
}

/** What a host knows of a `RouteGuest`. */
interface ListedGuest extends Pick<RouteHost, "name" | "edition"> {
  readonly entry: object;
  readonly options: Pick<RouteHostOptions, "service">;
}

/** A host that serves and calls through routes, with its own /etc/hosts. */
export class RouteHost extends Host<RouteHostOptions> {
  readonly hostsFile: string = join(this.directory, "hosts");
  readonly annotationsFile: string = join(this.directory, "annotations");
  readonly guests: ListedGuest[] = [];
  #annotations: Description | string = {};
  #edition = 0;

  /** Starts the server, and then the agent. */
  async start(): Promise<void> {
    await writeFile(this.hostsFile, HOSTS_FILE);
    // A connection that is older than tracking can stall at the first policy, and the agent's would be one.
    await this.nft(
      "table inet tracked { chain out { type filter hook output priority 0; ct state new; }; }",
    );
    await this.annotate(this.options.annotations ?? {});
    await this.startServer();
    this.startAgent();
  }

  get edition(): string {
    return String(this.#edition);
  }

  get annotations(): Description | string {
    return this.#annotations;
  }

  /** Replaces the annotations. An address event makes the agent read them at once. */
  async annotate(annotations: Description | string): Promise<void> {
    this.#annotations = annotations;
    this.#edition += 1;
    await writeFile(`${this.annotationsFile}.new`, annotationsFile(annotations, this.edition));
    await this.sh(`mv ${this.annotationsFile}.new ${this.annotationsFile}
      ip address add 127.0.0.9/8 dev lo; ip address del 127.0.0.9/8 dev lo`);
  }

  /** Writes the guests file. Default: with all guests. */
  override listGuests(
    entries: object = Object.fromEntries(this.guests.map(({ name, entry }) => [name, entry])),
  ): Promise<void> {
    return super.listGuests(entries);
  }

  override startAgent(options: Partial<AgentOptions> = this.options.agent ?? {}): AgentProcess {
    const { service, hasGuests } = this.options;
    const own = this.host.addresses.map((address) => address.split("/")[0]);
    return super.startAgent({
      ...options,
      args: [
        ...(service ? ["--services", service, "--annotations", this.annotationsFile] : []),
        ...(hasGuests ? ["--addresses", own.join()] : []),
        ...(options.args ?? []),
      ],
      environment: { RINGWALL_HOSTS_FILE: this.hostsFile },
    });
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

  override shellCommand(script: string): string[] {
    // `ip netns exec` makes a mount namespace, so the machine's own file stays as it is.
    const setup = `mount --bind ${this.hostsFile} /etc/hosts; export RINGWALL_STATE_DIR=${this.stateDir}`;
    return super.shellCommand(`${setup}\n${script}`);
  }
}
