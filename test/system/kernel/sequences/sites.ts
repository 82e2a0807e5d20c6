/** The provider's sites and resolvers, and a DNS client on each workload. */
import { DnsPeer } from "../../../support/dns/dns-peer.ts";
import { addressesOf, type Member, type Name, type Network, WORKLOADS } from "./network.ts";

/** A name, with its IPv4 and its IPv6 address. */
export interface Site {
  readonly name: string;
  readonly addresses: readonly [string, string];
}

/** Outlasts a sequence, so that no address expires. */
const TTL_SECONDS = 3_600;
const ANSWER_WAIT_MS = 5_000;
const UNTRUSTED_RESOLVER = "198.18.0.53";
const ALIAS_TARGET = "edge.example.org";

function site(name: string, round: number, number: number): Site {
  return { name, addresses: [`198.18.${round}.${number}`, `2001:db8::${round}:${number}`] };
}

export class Sites implements Disposable {
  /** Clients ask only the untrusted resolver for this site. */
  readonly untrusted = site("untrusted.example.net", 1, 200);
  /** The resolvers that the agents trust. */
  readonly resolvers: readonly string[];
  readonly #server: DnsPeer;
  readonly #clients: ReadonlyMap<Name, DnsPeer>;
  #round = 1;

  constructor(network: Network) {
    const start = (name: Name) => new DnsPeer(network.get(name).machine.host.netns);
    this.resolvers = addressesOf(network.get("provider"));
    this.#server = start("provider");
    this.#clients = new Map(WORKLOADS.map((name) => [name, start(name)]));
  }

  /** An alias that every client asks for. */
  get shared(): Site {
    return site("api.example.com", this.#round, 100);
  }

  /** Returns the site that only this client asks for, as it was `age` rotations ago. */
  own(client: Name, age = 0): Site {
    const number = 1 + [...this.#clients.keys()].indexOf(client);
    return site(`${client}.cdn.example.net`, this.#round - age, number);
  }

  async serve(): Promise<void> {
    await this.#server.call("serveDns", [...this.resolvers, UNTRUSTED_RESOLVER]);
  }

  /** Moves the sites to unused addresses. The former ones still accept connections. */
  async rotate(): Promise<void> {
    this.#round += 1;
    const sites = [
      ...WORKLOADS.map((name) => this.own(name)),
      { ...this.shared, name: ALIAS_TARGET },
      this.untrusted,
    ];
    const ttl = TTL_SECONDS;
    await this.#server.call("setNames", {
      ...Object.fromEntries(sites.map(({ name, addresses }) => [name, { addresses, ttl }])),
      [this.shared.name]: { cname: ALIAS_TARGET, ttl },
    });
  }

  /** Asks for a client's sites, by each family and transport in turn. Returns the names that failed. */
  async lookUp(client: Member): Promise<string[]> {
    const turn = this.#round + client.number;
    const sites = [this.own(client.name), this.shared, this.untrusted];
    const requests = sites.map((each) => ({
      resolver: each === this.untrusted ? UNTRUSTED_RESOLVER : (this.resolvers[turn % 2] ?? ""),
      name: each.name,
      types: ["A", "AAAA"] as const,
      transport: turn % 3 === 0 ? ("tcp" as const) : ("udp" as const),
      waitMs: ANSWER_WAIT_MS,
    }));
    const outcomes = await this.#clients.get(client.name)?.call("lookUpEach", requests);
    return sites
      .filter(({ addresses }, at) =>
        addresses.some((each) => !outcomes?.[at]?.addresses.includes(each)),
      )
      .map(({ name }) => name);
  }

  [Symbol.dispose](): void {
    for (const peer of [this.#server, ...this.#clients.values()]) peer[Symbol.dispose]();
  }
}
