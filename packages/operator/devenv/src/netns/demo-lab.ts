import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isIpv6 } from "@ringwall/addresses";
import type { OperatorError } from "@ringwall/basics";
import { findProgram } from "@ringwall/installation";
import type { EstateWorkload } from "../estate/read-estate.ts";
import { SupervisedProcess } from "../stack/supervised-process.ts";
import { BUS_URLS, BusRelay, SWITCH_ADDRESSES } from "./bus-relay.ts";
import { inNetns, Netlab } from "./netlab.ts";
import { Peer } from "./peer.ts";
import type { PeerPort } from "./peer-messages.ts";

/** Options of `DemoLab`. */
export interface DemoLabOptions {
  /** Working directory of the agents. */
  readonly root: string;
  /** Directory for agent state and logs. The caller must remove it. */
  readonly directory: string;
  readonly natsPort: number;
  /** Folder with the agents' keys. */
  readonly keys: string;
  readonly prefix: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly say: (text: string) => void;
  readonly giveUp: (error: OperatorError) => void;
}

/** Fallback address, so that the agent of a workload without addresses can still reach NATS. */
const MANAGEMENT = "169.254.100.2/16";

/** One network namespace per workload, each with a test server and an agent, plus a NATS relay. */
export class DemoLab implements AsyncDisposable {
  readonly peers = new Map<string, Peer>();
  readonly #options: DemoLabOptions;
  readonly #lab: Netlab;
  readonly #agents: SupervisedProcess[] = [];
  #bus: BusRelay | undefined;

  private constructor(options: DemoLabOptions, lab: Netlab) {
    this.#options = options;
    this.#lab = lab;
  }

  /** Creates the hosts, each with a test server listening on the ports that `portsOf` returns. */
  static async build(
    options: DemoLabOptions,
    workloads: readonly EstateWorkload[],
    portsOf: (workload: EstateWorkload) => readonly PeerPort[],
  ): Promise<DemoLab> {
    const demo = new DemoLab(options, await Netlab.open());
    try {
      demo.#bus = await BusRelay.open(demo.#lab, options.directory, options.natsPort);
      for (const workload of workloads) {
        const { id, addresses } = workload;
        const host = await demo.#lab.addHost(id, addresses.length > 0 ? addresses : [MANAGEMENT]);
        demo.peers.set(id, await Peer.start(host, portsOf(workload)));
      }
    } catch (error) {
      await demo[Symbol.asyncDispose]();
      throw error;
    }
    return demo;
  }

  /** Starts an agent in each host. */
  async startAgents(workloads: readonly EstateWorkload[]): Promise<void> {
    const { root, directory, prefix, keys, environment, say, giveUp } = this.#options;
    for (const workload of workloads) {
      const host = this.#lab.hosts.get(workload.id);
      if (host === undefined) continue;
      const stateDir = join(directory, "agents", workload.id);
      await mkdir(stateDir, { recursive: true });
      const estate = join(stateDir, "estate.json");
      await writeFile(estate, JSON.stringify([entryOf(workload, stateDir)]));
      const onlyV6 = host.addresses.every(isIpv6);
      const bus = onlyV6 ? BUS_URLS.v6 : BUS_URLS.v4;
      const [command = "ip", ...args] = inNetns(host.netns, [
        process.execPath,
        findProgram("agent"),
        "--estate",
        estate,
        "--backend",
        "nftables",
        "--nats-url",
        bus,
        "--keys",
        keys,
        "--prefix",
        prefix,
        // The machine's resolvers are outside the lab. The switch refuses queries, so names stay closed.
        "--dns-resolvers",
        SWITCH_ADDRESSES.join(),
      ]);
      this.#agents.push(
        new SupervisedProcess({
          name: `agent ${workload.id}`,
          command,
          args,
          cwd: root,
          environment,
          logFile: join(directory, `agent-${workload.id}.log`),
          started: () => undefined,
          say,
          giveUp,
        }),
      );
    }
  }

  /** Stops agents and servers and removes the namespaces with the rules in them. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.stop()));
    await Promise.all([...this.peers.values()].map((peer) => peer[Symbol.asyncDispose]()));
    this.#bus?.[Symbol.dispose]();
    await this.#lab[Symbol.asyncDispose]();
  }
}

function entryOf(workload: EstateWorkload, stateDir: string) {
  const { id, addresses, services, annotations, outbounds, attributes } = workload;
  return { workload: id, addresses, services, annotations, outbounds, attributes, stateDir };
}
