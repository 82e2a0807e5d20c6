import { mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BUS_URLS, BusRelay, type LabHost, Netlab } from "@ringwall/devenv";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import { ControlPlane } from "../plane/control-plane.ts";
import { AgentProcess } from "./agent-process.ts";
import { runIn } from "./packet-probes.ts";
import { attachGuest } from "./routed-guest.ts";

/** One host of each kind. Each but the first has one enforced guest. */
export const HOST_KINDS = ["plain", "guests", "pods", "containers"] as const;
export type HostKind = (typeof HOST_KINDS)[number];

/** A timer that has fired, with its delay, or a program that has started. */
export interface Activity {
  /** By the agent's monotonic clock. */
  readonly atMs: number;
  readonly kind: string;
  readonly what: string;
}

const DEADLINE_MS = 240_000;
const LIST_INTERVAL_MS = 25_000;
const PROBE = new URL("./activity-probe.ts", import.meta.url).href;
const GUESTS = { guests: "10.30.0.2", pods: "10.31.0.2", containers: "10.32.0.2" } as const;
const ADMISSION =
  "kind: Containers\nname: shop\nproject: shop\nhosts: role=containers\nmode: enforced\n";
const POD = {
  kind: "Pod",
  metadata: { namespace: "shop", name: "db", uid: "db", labels: { app: "db" } },
  spec: { nodeName: "pods" },
  status: { podIP: GUESTS.pods, conditions: [{ type: "Ready", status: "True" }] },
};
const CONTAINER_LIST = {
  containers: [
    {
      title: "db",
      run: "db",
      name: { project: "shop", service: "db" },
      addresses: [GUESTS.containers],
    },
  ],
  networks: [{ title: "shop", bridge: "br-shop", subnets: ["10.32.0.0/24"] }],
};

/** Real agents that are SYNCED with a real control plane, and record what they do. */
export class IdleHosts implements AsyncDisposable {
  readonly plane: ControlPlane;
  readonly #lab: Netlab;
  readonly #directory: string;
  readonly #agents = new Map<HostKind, AgentProcess>();
  #bus: BusRelay | undefined;
  #follower: NodeJS.Timeout | undefined;

  private constructor(plane: ControlPlane, lab: Netlab, directory: string) {
    this.plane = plane;
    this.#lab = lab;
    this.#directory = directory;
  }

  /** `args` are for every agent. */
  static async start(labName: string, args: readonly string[]): Promise<IdleHosts> {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-idle-"));
    const hosts = new IdleHosts(await ControlPlane.start(), await Netlab.open(labName), directory);
    try {
      await hosts.#start(args);
      return hosts;
    } catch (error) {
      await hosts[Symbol.asyncDispose]();
      throw error;
    }
  }

  get guestsFile(): string {
    return join(this.#directory, "guests.yaml");
  }

  agent(kind: HostKind): AgentProcess {
    const agent = this.#agents.get(kind);
    if (agent === undefined) throw new Error(`${kind} has no agent`);
    return agent;
  }

  activity(kind: HostKind): Activity[] {
    const lines = this.agent(kind).log.matchAll(/activity (\d+) (\w+) (.*)\n/g);
    return [...lines].map(([, at, kind = "", what = ""]) => ({ atMs: Number(at), kind, what }));
  }

  sh(kind: HostKind, script: string): Promise<string> {
    return runIn(this.#lab.hosts.get(kind)?.netns ?? kind, ["sh", "-ec", script]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#follower);
    await Promise.all([...this.#agents.values()].map((agent) => agent.stop()));
    this.#bus?.[Symbol.dispose]();
    await this.#lab[Symbol.asyncDispose]();
    await this.plane[Symbol.asyncDispose]();
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #start(args: readonly string[]): Promise<void> {
    const { plane } = this;
    const natsPort = Number(new URL(plane.nats.url).port);
    this.#bus = await BusRelay.open(this.#lab, this.#directory, natsPort);
    const hosts = new Map<HostKind, LabHost>();
    for (const [at, kind] of HOST_KINDS.entries()) {
      const host = await this.#lab.addHost(kind, [`10.20.6.${at + 1}/24`]);
      hosts.set(kind, host);
      const role = kind === "pods" ? "--node" : `role=${kind}`;
      await plane.must(["workload", "admit", kind, "--key", AGENT_KEY, role]);
      if (kind === "plain") continue;
      await attachGuest(host, await this.#lab.addHost(`in-${kind.slice(0, 3)}`, []), GUESTS[kind]);
    }
    await this.sh(
      "guests",
      `nft 'table ip nat { chain out { type nat hook postrouting priority 100; ip saddr 10.99.0.0/16 masquerade; }; }'`,
    );
    await this.sh(
      "pods",
      `ip link add overlay up type vxlan id 1 dstport 8472; ip address add 10.33.0.1/24 dev overlay`,
    );
    await writeFile(this.guestsFile, `vm: ${GUESTS.guests}\n`);
    await this.#listContainers();
    this.#follower = setInterval(() => void this.#listContainers(), LIST_INTERVAL_MS);
    await plane.must(["workload", "admit", "vm", "--host", "guests", "role=vm"]);
    await plane.must(["import", "kubernetes", "-f", "-"], JSON.stringify({ items: [POD] }));
    await plane.must(["apply", "-f", "-"], ADMISSION);
    for (const [kind, host] of hosts) this.#startAgent(kind, host, args);
    await this.#awaitSynced();
    for (const guest of ["vm", "shop/db"])
      await plane.must(["mode", guest, "enforced", "--expect-closed", "1"]);
    await this.#awaitSynced();
  }

  #startAgent(kind: HostKind, host: LabHost, args: readonly string[]): void {
    const path = (name: string) => join(this.#directory, kind, name);
    const own: Partial<Record<HostKind, string[]>> = {
      guests: ["--guests", this.guestsFile],
      pods: ["--pods", "registry"],
    };
    const agent = new AgentProcess(host, {
      stateDir: path("state"),
      natsUrl: BUS_URLS.v4,
      args: [...(own[kind] ?? []), ...args],
      environment: {
        NODE_OPTIONS: `--import ${PROBE}`,
        RINGWALL_CONTAINER_LIST: path("list/containers.json"),
        RUNTIME_DIRECTORY: path("run"),
      },
    });
    this.#agents.set(kind, agent);
  }

  /** Stands in for the follower of a container engine. */
  async #listContainers(): Promise<void> {
    const folder = join(this.#directory, "containers", "list");
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, "next"), JSON.stringify(CONTAINER_LIST));
    await rename(join(folder, "next"), join(folder, "containers.json"));
  }

  async #awaitSynced(): Promise<void> {
    const listSynced = async () =>
      (await this.plane.operator.statuses(30_000)).flatMap(({ workload, state }) =>
        state === AgentState.SYNCED ? workload : [],
      );
    const count = HOST_KINDS.length + Object.keys(GUESTS).length;
    const areAll = (synced: readonly string[]) => synced.length === count;
    await eventually("every host and guest is SYNCED", listSynced, areAll, DEADLINE_MS);
  }
}
