import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { inNetns, type LabHost, type Netlab, Peer, runTool } from "@ringwall/devenv";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { attachGuest } from "../../support/kernel/routed-guest.ts";
import { runBootUnit } from "./boot-unit.ts";
import { FaultyNft } from "./faulty-nft.ts";

const DISK_MEGABYTES = 4;
const PORTS = [80, 81].map((port) => ({ protocol: "tcp", port }) as const);

/** A host in a network namespace, with two servers, an agent, a `FaultyNft` and a small disk. */
export class GuardedHost implements AsyncDisposable {
  readonly host: LabHost;
  readonly nft: FaultyNft;
  readonly disk: SmallDisk;
  readonly stateDir: string;
  readonly #peer: Peer;
  readonly #natsUrl: string | undefined;
  /**
   * The nft that the agent runs. Only one that is named `nft` lets it use netlink, and only the system's
   * has an interactive mode. With either, it checks its tables at the default interval.
   */
  nftKind: "wrapper" | "wrapper on the path" | "system" = "wrapper";
  #agent: AgentProcess | undefined;
  #guestArgs: readonly string[] = [];

  private constructor(
    host: LabHost,
    peer: Peer,
    nft: FaultyNft,
    disk: SmallDisk,
    natsUrl: string | undefined,
  ) {
    this.host = host;
    this.nft = nft;
    this.disk = disk;
    this.stateDir = join(disk.directory, "state");
    this.#peer = peer;
    this.#natsUrl = natsUrl;
  }

  /**
   * Creates a host in `lab` without starting its agent. The nft wrapper is written to `directory`.
   */
  static async add(
    lab: Netlab,
    name: string,
    address: string,
    directory: string,
    natsUrl?: string,
  ): Promise<GuardedHost> {
    const host = await lab.addHost(name, [`${address}/16`]);
    const peer = await Peer.start(host, PORTS);
    const disk = await SmallDisk.mount(DISK_MEGABYTES);
    if (typeof disk === "string") throw new Error(disk);
    return new GuardedHost(host, peer, await FaultyNft.make(directory), disk, natsUrl);
  }

  /** The host's address, without prefix length. */
  get address(): string {
    return this.host.addresses[0]?.split("/")[0] ?? "";
  }

  /** Gives the host one guest with the same servers, and lists it in `file` for the agent's next start. */
  async addGuest(guest: LabHost, address: string, file: string): Promise<Peer> {
    await attachGuest(this.host, guest, address);
    await writeFile(file, `${guest.name}: ${address}\n`);
    this.#guestArgs = ["--guests", file];
    return Peer.start(guest, PORTS);
  }

  /** Starts the agent with extra environment variables. */
  start(environment: Readonly<Record<string, string>> = {}): AgentProcess {
    const wrapped = ["--nft", this.nft.path, "--drift-interval-ms", "3000"];
    const path = { PATH: `${dirname(this.nft.path)}:${process.env.PATH}` };
    this.#agent = new AgentProcess(this.host, {
      stateDir: this.stateDir,
      args: [...(this.nftKind === "wrapper" ? wrapped : []), ...this.#guestArgs],
      environment: { ...(this.nftKind === "wrapper on the path" && path), ...environment },
      ...(this.#natsUrl === undefined ? {} : { natsUrl: this.#natsUrl }),
    });
    return this.#agent;
  }

  get agent(): AgentProcess | undefined {
    return this.#agent;
  }

  /** Sends a signal to the agent's child processes, and returns their ids. */
  async signalHelpers(signal: NodeJS.Signals): Promise<number[]> {
    const pid = this.#agent?.pid;
    const listed = await readFile(`/proc/${pid}/task/${pid}/children`, "utf8").catch(() => "");
    const helpers = listed.split(" ").filter(Boolean).map(Number);
    for (const helper of helpers) signalIfRunning(helper, signal);
    return helpers;
  }

  /** Kills the agent with SIGKILL. */
  async crash(): Promise<void> {
    await this.#agent?.crash();
    this.#agent = undefined;
  }

  /**
   * Simulates a reboot: clears the kernel's rules, then runs the command of the boot unit in
   * deploy/systemd, which runs before the network is up. Returns false if there is no saved
   * ruleset. Rejects if loading fails or times out.
   */
  async reboot(timeoutMs?: number): Promise<boolean> {
    await this.crash();
    await this.run("nft", "flush", "ruleset");
    await this.run("conntrack", "-F");
    return runBootUnit(this.host.netns, this.stateDir, { nft: this.nft.path, timeoutMs });
  }

  /** Runs a command in the host's namespace. */
  run(...command: readonly string[]): Promise<string> {
    const [binary = "ip", ...args] = inNetns(this.host.netns, command);
    return runTool(binary, args);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.crash();
    await this.#peer[Symbol.asyncDispose]();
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
