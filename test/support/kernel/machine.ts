import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type CounterReading, NftablesBackend, type NftablesBackendOptions } from "@ringwall/agent";
import { inNetns, type LabHost, type Netlab, Peer, type PeerPort } from "@ringwall/devenv";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { Namespace } from "../lab/namespace.ts";
import { attachGuest } from "../lab/routed-guest.ts";
import { socketsOf } from "./sockets.ts";

/** Options of `Machine.add`. */
export interface MachineOptions {
  readonly addresses: readonly string[];
  readonly ports?: readonly PeerPort[];
  readonly backend?: Partial<NftablesBackendOptions>;
  /** Command that wraps the backend's nft calls. Default: none. */
  readonly launcher?: readonly string[];
}

/** A machine whose rules the test writes itself, through a real nftables backend. It has no agent. */
export class Machine extends Namespace implements AsyncDisposable {
  readonly peer: Peer;
  readonly backend: NftablesBackend;
  readonly directory: string;
  #installed: Canonical<WorkloadPolicy> | undefined;

  private constructor(host: LabHost, peer: Peer, backend: NftablesBackend, directory: string) {
    super(host);
    this.peer = peer;
    this.backend = backend;
    this.directory = directory;
  }

  /** Creates a machine in `lab`. */
  static async add(lab: Netlab, name: string, options: MachineOptions): Promise<Machine> {
    const host = await lab.addHost(name, options.addresses);
    const peer = await Peer.start(host, options.ports ?? []);
    const directory = await mkdtemp(join(tmpdir(), "ringwall-kernel-"));
    const backend = new NftablesBackend({
      directory,
      compile: {},
      nft: inNetns(host.netns, [...(options.launcher ?? []), "nft"]),
      localAddresses: () => options.addresses.map((address) => address.split("/")[0] ?? ""),
      sockets: () => socketsOf(host.netns),
      ...options.backend,
    });
    return new Machine(host, peer, backend, directory);
  }

  /** Creates a guest of this machine, attached by a routed veth pair. */
  async addGuest(
    lab: Netlab,
    name: string,
    address: string,
    ports: readonly PeerPort[],
  ): Promise<Machine> {
    const guest = await Machine.add(lab, name, { addresses: [], ports });
    await attachGuest(this.host, guest.host, address);
    return guest;
  }

  /**
   * Checks, installs and saves a policy as an agent does, and returns the backend's detail message.
   * Throws with nft's error output if the policy is refused.
   */
  async enforce(policy: Canonical<WorkloadPolicy>): Promise<string> {
    const checked = await this.backend.check(policy);
    if (!checked.ok) throw new Error(checked.detail);
    const result = await this.backend.install(policy, this.#installed);
    if (!result.ok) throw new Error(result.detail);
    await this.backend.persist(policy);
    this.#installed = policy;
    return result.detail;
  }

  /** Reads the counters of the installed ruleset. */
  async counters(): Promise<CounterReading> {
    const reading = await this.backend.counters();
    if (reading === undefined) throw new Error("nothing is in force");
    return reading;
  }

  /** Returns the packet count of the input chain's rules that have this comment. */
  async packets(comment: string): Promise<number> {
    const text = await this.nft("list", "chain", "inet", "ringwall", "input");
    const lines = text.split("\n").filter((line) => line.includes(`comment "${comment}"`));
    return lines.reduce((sum, line) => sum + Number(/packets (\d+)/.exec(line)?.[1] ?? 0), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.backend.close();
    await this.peer[Symbol.asyncDispose]();
    await rm(this.directory, { recursive: true, force: true });
  }
}
