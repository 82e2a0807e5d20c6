import { compileNftables, type NftablesGuestBackend } from "@ringwall/agent";
import { renderPolicies } from "@ringwall/engine/testing";
import { parseAlwaysAccept, trafficOf } from "@ringwall/nftables";
import { SeededRandom } from "@ringwall/testkit";
import { ADDRESSES, GuestLab, tableOf } from "../kernel/guest-lab.ts";
import { type Arrivals, type Call, callsOf, compareWithPackets } from "./cluster-calls.ts";
import {
  type DrawnCluster,
  drawCluster,
  HOSTS,
  MACHINES,
  machineOf,
  type Service,
} from "./draw-cluster.ts";

/** Connections per attempt if the kernel chooses an endpoint at random. */
const COPIES = 16;
/** Attempts for packets that should arrive. They may wait for neighbour discovery, or for chance. */
const ATTEMPTS = 10;
const SOURCE_PORTS = { first: 10_000, count: 50_000 };

/** A node with real host and guest tables, and a second host. Each seed updates the guests' table in place. */
export class ClusterLab implements AsyncDisposable {
  readonly #lab: GuestLab;
  readonly #guests: NftablesGuestBackend;
  #sent = 0;

  private constructor(lab: GuestLab) {
    this.#lab = lab;
    this.#guests = lab.backend();
  }

  static async open(): Promise<ClusterLab> {
    const lab = await GuestLab.open("ac");
    // A host needs some route to an address before it can translate it.
    for (const [host, other] of [HOSTS, ["far", "node"]] as const) {
      await lab.sh(host, ...ADDRESSES[other].map((via) => `ip route replace default via ${via}`));
    }
    return new ClusterLab(lab);
  }

  /** Installs the cluster of a seed. Returns one line for each prediction that packets contradict. */
  async findDisagreements(seed: number): Promise<string[]> {
    const cluster = drawCluster(new SeededRandom(seed));
    await this.#install(cluster);
    const arrivals = await this.#send(callsOf(cluster));
    return compareWithPackets(cluster, arrivals).map((line) => `seed ${seed}: ${line}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#lab[Symbol.asyncDispose]();
  }

  async #install({ configuration, model, services, exemptions }: DrawnCluster): Promise<void> {
    const policies = renderPolicies(configuration, model.workloads);
    const refused = await this.#guests.install(tableOf(Object.fromEntries(policies)));
    if (refused.size > 0) throw new Error([...refused.values()].join("\n"));
    await this.#lab.nft("node", proxyScript(services));
    for (const host of HOSTS) {
      const policy = policies.get(host);
      if (policy === undefined) throw new Error(`no policy was rendered for ${host}`);
      const { alwaysAccept, alwaysSend, fallback, fallbackSend } = exemptions.get(host) ?? {};
      const entries = (list: readonly string[] = []) => parseAlwaysAccept(list.join());
      const options = {
        alwaysAccept: entries(alwaysAccept),
        alwaysSend: entries(alwaysSend),
        fallback: entries(fallback).map(trafficOf),
        fallbackSend: entries(fallbackSend).map(trafficOf),
        hasGuests: host === "node",
        logPerSecond: 0,
      };
      await this.#lab.nft(host, compileNftables(policy, options));
      await this.#lab.sh(host, "conntrack -F", "conntrack -F -f ipv6");
    }
  }

  /** The source port identifies a packet, because its addresses may be translated. */
  async #send(calls: readonly Call[]): Promise<Arrivals> {
    const arrivals = new Map(calls.map((call) => [call, new Set<string>()]));
    const byPort = new Map<number, Set<string>>();
    let pending = [...arrivals];
    for (let attempt = 0; attempt < ATTEMPTS && pending.length > 0; attempt++) {
      const packets = pending.flatMap(([{ from, to, source, dialled, port, protocol }, arrived]) =>
        Array.from({ length: to === undefined ? COPIES : 1 }, () => {
          const sourcePort = SOURCE_PORTS.first + (this.#sent++ % SOURCE_PORTS.count);
          byPort.set(sourcePort, arrived);
          return { from, line: `${source} ${sourcePort} ${dialled} ${port} ${protocol}` };
        }),
      );
      for (const key of await this.#lab.send(packets, MACHINES)) {
        const [machine, , sourcePort, port] = key.split(/[ .]+/);
        byPort.get(Number(sourcePort))?.add(`${machine}:${port}`);
      }
      pending = pending.filter(([{ expected }, arrived]) =>
        expected.some((each) => !arrived.has(each)),
      );
    }
    return arrivals;
  }
}

/** Translates ClusterIPs as kube-proxy does, and masquerades a pod's connections to itself. */
function proxyScript(services: readonly Service[]): string {
  const translations: string[] = [];
  const hairpins: string[] = [];
  for (const [at, family] of ["ip", "ip6"].entries()) {
    for (const { clusterIps, clusterPort, protocol, port, ready } of services) {
      for (const [index, pod] of ready.entries()) {
        const address = ADDRESSES[machineOf(pod)][at];
        const match = `${family} daddr ${clusterIps[at]} ${protocol} dport ${clusterPort}`;
        const endpoint = `${family === "ip" ? address : `[${address}]`}:${port}`;
        translations.push(
          `${match} numgen random mod ${ready.length - index} 0 dnat ${family} to ${endpoint}`,
        );
        hairpins.push(
          `oif != "lo" ${family} saddr ${address} ${family} daddr ${address} masquerade`,
        );
      }
    }
  }
  const chain = (hook: string, priority: number, rules: readonly string[]) =>
    `chain ${hook} { type nat hook ${hook} priority ${priority}\n${rules.join("\n")}\n}`;
  return `add table inet proxy
    delete table inet proxy
    table inet proxy {
      ${chain("prerouting", -100, translations)}
      ${chain("output", -100, translations)}
      ${chain("postrouting", 100, hairpins)}
    }`;
}
