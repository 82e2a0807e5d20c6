import { mkdir, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Lab } from "../lab/lab.ts";
import { attachGuest } from "../lab/routed-guest.ts";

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

const LIST_INTERVAL_MS = 25_000;
const PROBE = new URL("./activity-probe.ts", import.meta.url).href;
const GUESTS = { guests: "10.30.0.2", pods: "10.31.0.2", containers: "10.32.0.2" } as const;
const WORKLOADS = [...HOST_KINDS, "vm", "shop_db", "shop_db_containers"];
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

/** A lab whose agents are SYNCED, and record what they do. */
export class IdleHosts extends Lab {
  /** `args` are for every agent. */
  static async open(args: readonly string[]): Promise<IdleHosts> {
    const hosts = await IdleHosts.start();
    return hosts.setUp(() => hosts.#build(args));
  }

  activity(kind: HostKind): Activity[] {
    const lines = this.host(kind).agent.log.matchAll(/activity (\d+) (\w+) (.*)\n/g);
    return [...lines].map(([, at, kind = "", what = ""]) => ({ atMs: Number(at), kind, what }));
  }

  async #build(args: readonly string[]): Promise<void> {
    for (const [at, kind] of HOST_KINDS.entries()) {
      const { host } = await this.addHost(kind, {
        addresses: [`10.20.6.${at + 1}/24`],
        labels: kind === "pods" ? "--node" : `role=${kind}`,
        hasGuests: kind === "guests",
      });
      if (kind === "plain") continue;
      await attachGuest(host, await this.net.addHost(`in-${kind.slice(0, 3)}`, []), GUESTS[kind]);
    }
    await this.host("guests").nft(
      "table ip nat { chain out { type nat hook postrouting priority 100; ip saddr 10.99.0.0/16 masquerade; }; }",
    );
    await this.host("pods").sh(
      "ip link add overlay up type vxlan id 1 dstport 8472; ip address add 10.33.0.1/24 dev overlay",
    );
    await this.host("guests").listGuests({ vm: GUESTS.guests });
    await this.#listContainers();
    this.use(setInterval(() => void this.#listContainers(), LIST_INTERVAL_MS));
    await this.admit("vm", "role=vm", "guests");
    await this.ringwall("import kubernetes -f -", JSON.stringify({ items: [POD] }));
    await this.apply(ADMISSION);
    for (const kind of HOST_KINDS) this.#startAgent(kind, args);
    await this.synced(WORKLOADS);
    for (const guest of ["vm", "shop/db"])
      await this.ringwall(`mode ${guest} enforced --expect-closed 1`);
    await this.synced(WORKLOADS);
  }

  #startAgent(kind: HostKind, args: readonly string[]): void {
    const host = this.host(kind);
    host.startAgent({
      args: [...(kind === "pods" ? ["--pods", "registry"] : []), ...args],
      environment: {
        NODE_OPTIONS: `--import ${PROBE}`,
        RINGWALL_CONTAINER_LIST: join(host.directory, "list/containers.json"),
        RUNTIME_DIRECTORY: join(host.directory, "run"),
      },
    });
  }

  /** Stands in for the follower of a container engine. */
  async #listContainers(): Promise<void> {
    const folder = join(this.host("containers").directory, "list");
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, "next"), JSON.stringify(CONTAINER_LIST));
    await rename(join(folder, "next"), join(folder, "containers.json"));
  }
}
