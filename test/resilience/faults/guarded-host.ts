import { mkdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { LabHost, Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import type { AgentOptions, AgentProcess } from "../../support/kernel/agent-process.ts";
import { Host, type HostOptions } from "../../support/lab/host.ts";
import { DEADLINE_MS } from "../../support/lab/lab.ts";
import { runBootUnit } from "./boot-unit.ts";
import { FaultyNft } from "./faulty-nft.ts";

const DISK_MEGABYTES = 4;
/** Where the servers of a host, and of its guest, listen. */
export const PORTS = [80, 81].map((port) => ({ protocol: "tcp", port }) as const);

/** Options of `GuardedHost.add`. */
export interface GuardedOptions extends Pick<HostOptions, "hasGuests"> {
  readonly address: string;
  /** For the host's files, apart from the agent's state. */
  readonly directory: string;
}

/** A host in a network namespace, with two servers, an agent, a `FaultyNft` and a small disk. */
export class GuardedHost extends Host {
  readonly faultyNft: FaultyNft;
  readonly disk: SmallDisk;
  /**
   * The nft that the agent runs. Only the system's has an interactive mode. With that one, or a wrapper on the
   * path, it checks its tables at the default interval.
   */
  nftKind: "wrapper" | "wrapper on the path" | "system" = "wrapper";

  private constructor(host: LabHost, options: GuardedOptions, nft: FaultyNft, disk: SmallDisk) {
    const agent = { stateDir: join(disk.directory, "state") };
    super(host, options.directory, { ...options, ports: PORTS, agent });
    this.faultyNft = nft;
    this.disk = disk;
  }

  /** Creates a host without starting its agent. */
  static async add(net: Netlab, name: string, options: GuardedOptions): Promise<GuardedHost> {
    const namespace = await net.addHost(name, [`${options.address}/16`]);
    const disk = await SmallDisk.mount(DISK_MEGABYTES);
    if (typeof disk === "string") throw new Error(disk);
    await mkdir(options.directory, { recursive: true });
    const host = new GuardedHost(namespace, options, await FaultyNft.make(options.directory), disk);
    await host.startServer();
    return host;
  }

  override startAgent({ environment }: Partial<AgentOptions> = {}): AgentProcess {
    const wrapped = ["--nft", this.faultyNft.path, "--drift-interval-ms", "3000"];
    const path = { PATH: `${dirname(this.faultyNft.path)}:${process.env.PATH}` };
    return super.startAgent({
      args: this.nftKind === "wrapper" ? wrapped : [],
      environment: { ...(this.nftKind === "wrapper on the path" && path), ...environment },
    });
  }

  /** Sends a signal to the nft that the agent keeps running, and returns the ids of those processes. */
  async signalNft(signal: NodeJS.Signals): Promise<number[]> {
    // An idle agent has none, so give it something to repair.
    await this.nft("add chain inet ringwall stray");
    const list = () => this.nft("list table inet ringwall");
    await eventually("a repair", list, (table) => !table.includes("stray"), DEADLINE_MS);
    const pid = this.agent.pid;
    const listed = await readFile(`/proc/${pid}/task/${pid}/children`, "utf8");
    const children = listed.split(" ").filter(Boolean).map(Number);
    if (children.length === 0) throw new Error("no nft runs");
    for (const child of children) signalIfRunning(child, signal);
    return children;
  }

  /**
   * Simulates a reboot: clears the kernel's rules, then runs the command of the boot unit in
   * deploy/systemd, which runs before the network is up. Returns false if there is no saved
   * ruleset. Rejects if loading fails or times out.
   */
  async reboot(timeoutMs?: number): Promise<boolean> {
    await this.stopAgent("crash");
    await this.nft("flush", "ruleset");
    await this.forgetFlows();
    return runBootUnit(this.host.netns, this.stateDir, { nft: this.faultyNft.path, timeoutMs });
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    await this.disk.unmount();
  }
}

export function signalIfRunning(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has ended.
  }
}
