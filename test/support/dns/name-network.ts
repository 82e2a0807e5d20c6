/** The guest lab with resolvers on every kind of path. `far` also plays the internet. */
import { eventually } from "@ringwall/testkit";
import { expect } from "vitest";
import { ADDRESSES, BRIDGE, type Machines, type Name } from "../kernel/guest-lab.ts";
import type { LookUp, Outcome } from "./client.ts";
import type { DnsPeer } from "./dns-peer.ts";
import { recordType, type Zone } from "./zone.ts";

export type Peer = Pick<DnsPeer, "call">;
export type Family = 4 | 6;

/** How a client reaches a resolver. */
export interface Path {
  readonly title: string;
  readonly client: Peer;
  readonly resolver: string;
  /** The family of the addresses that the client asks for. */
  readonly family: Family;
}

/** The trusted resolvers, as clients dial them. */
export const RESOLVERS = {
  remote: ADDRESSES.far,
  masqueraded: ["10.1.0.53", "fd01::53"],
  pod: ADDRESSES.bridged2,
  service: ["10.96.0.10", "fd96::10"],
  local: BRIDGE,
  untracked: ["169.254.20.10", "fd53::10"],
} as const;
export const UNTRUSTED = ["10.1.0.54", "fd01::54"] as const;
export const CLIENTS = ["node", "routed1", "bridged1"] as const;
/** Every address on the internet echoes on both ports. */
export const PORTS = { allowed: 443, other: 444 };
/** How long a packet that must be dropped is given. */
export const SILENCE_MS = 300;

/** Long enough for an agent to start under emulation. */
const DEADLINE_MS = 480_000;
const INTERNET = ["198.18.0.0/15", "2001:db8::/32"] as const;
const INTERNET_IPV4_SIZE = 2 ** 17;
const SERVERS = [
  ["far", [...RESOLVERS.remote, ...RESOLVERS.masqueraded, ...UNTRUSTED]],
  ["bridged2", RESOLVERS.pod],
  ["node", [...RESOLVERS.local, ...RESOLVERS.untracked]],
] as const;

const both = (line: (ip: string, at: 0 | 1) => string) => `${line("ip", 0)}; ${line("ip6", 1)};`;
const TO_POD = both(
  (ip, at) => `${ip} daddr ${RESOLVERS.service[at]} dnat ${ip} to ${RESOLVERS.pod[at]}`,
);
const MASQUERADE = both((ip, at) => `${ip} daddr ${RESOLVERS.masqueraded[at]} masquerade`);
const notrack = (end: "s" | "d") =>
  both((ip, at) => `${ip} ${end}addr ${RESOLVERS.untracked[at]} th ${end}port 53 notrack`);

/** What kube-proxy, Docker and NodeLocal DNS would load on the node. */
export const OTHER_SOFTWARE = `table inet other_software {
  chain raw_in { type filter hook prerouting priority raw; ${notrack("d")} }
  chain raw_out { type filter hook output priority raw; ${notrack("s")} ${notrack("d")} }
  chain arriving { type nat hook prerouting priority -100; ${TO_POD} }
  chain sent { type nat hook output priority -100; ${TO_POD} }
  chain leaving { type nat hook postrouting priority 100; ${MASQUERADE} }
}`;

const TO_ECHO = `table inet internet {
  chain arriving {
    type nat hook prerouting priority -100
    ${both((ip, at) => `${ip} daddr ${INTERNET[at]} dnat ${ip} to ${ADDRESSES.far[at]}`)}
  }
}`;

/** All test files of one worker share these counts. */
const used = { 4: 0, 6: 0, names: 0 };

/** Returns an address on the internet that no test has used. Throws if there is none left. */
export function newAddress(family: Family = 4): string {
  const n = ++used[family];
  if (family === 6) return `2001:db8::${1 + (n >> 12)}:${(n & 0xfff).toString(16)}`;
  // An address without a route would look as if the policy had closed it.
  if (n >= INTERNET_IPV4_SIZE) throw new Error(`all addresses of ${INTERNET[0]} are used`);
  return `198.${18 + (n >> 16)}.${(n >> 8) & 0xff}.${n & 0xff}`;
}

/** Returns a name that no test has used. The lab's rule allows the default domain. */
export function newName(domain = "allowed.test"): string {
  return `n${++used.names}.${domain}`;
}

export class NameNetwork {
  readonly lab: Machines;
  readonly #startPeer: (netns: string) => Peer;
  readonly #peers = new Map<Name, Peer>();

  constructor(lab: Machines, startPeer: (netns: string) => Peer) {
    this.lab = lab;
    this.#startPeer = startPeer;
  }

  async build(): Promise<void> {
    const { lab } = this;
    const add = (addresses: readonly string[], link: string) =>
      addresses.map(
        (each) => `ip addr add ${each} dev ${link}${each.includes(":") ? " nodad" : ""}`,
      );
    await lab.sh("far", ...add([...RESOLVERS.masqueraded, ...UNTRUSTED], "eth0"));
    await lab.nft("far", TO_ECHO);
    await lab.sh(
      "node",
      ...add(RESOLVERS.untracked, "lo"),
      ...[INTERNET, RESOLVERS.service].map((to) =>
        both(
          (_, at) => `ip route add ${to[at]} via ${ADDRESSES.far[at]} src ${ADDRESSES.node[at]}`,
        ),
      ),
    );
    await lab.nft("node", OTHER_SOFTWARE);
    await Promise.all(SERVERS.map(([name, own]) => this.peer(name).call("serveDns", own)));
    for (const port of Object.values(PORTS))
      await this.peer("far").call("serveEcho", ADDRESSES.far, port);
    // Every path works without Ringwall. This also fills the neighbour caches.
    await this.awaitOpening(this.paths(RESOLVERS));
  }

  peer(name: Name): Peer {
    const peer = this.#peers.get(name) ?? this.#startPeer(this.lab.netns(name));
    this.#peers.set(name, peer);
    return peer;
  }

  /** Returns the path from each client to each address of the resolvers. */
  paths(
    resolvers: Readonly<Record<string, readonly string[]>> = { remote: RESOLVERS.remote },
    clients: readonly Name[] = CLIENTS,
  ): Path[] {
    return clients.flatMap((name) =>
      Object.entries(resolvers).flatMap(([kind, addresses]) =>
        addresses.map((resolver) => ({
          title: `${name} to ${kind} ${resolver}`,
          client: this.peer(name),
          resolver,
          family: resolver.includes(":") ? 6 : 4,
        })),
      ),
    );
  }

  /** Gives the names to all resolvers. */
  async setNames(zone: Zone): Promise<void> {
    await Promise.all(SERVERS.map(([name]) => this.peer(name).call("setNames", zone)));
  }

  /** Looks up a new name with a new address. */
  async lookUpNew(path: Path, options: Partial<LookUp> = {}): Promise<Outcome> {
    const { client, resolver, family } = path;
    const { name = newName() } = options;
    const address = newAddress(family);
    await this.setNames({ [name]: { addresses: [address] } });
    return client.call("lookUp", { resolver, name, types: [recordType(address)], ...options });
  }

  /** Waits until a new name can be called on each path. Returns the addresses. */
  async awaitOpening(paths = this.paths()): Promise<string[]> {
    const opened: string[] = [];
    for (const path of paths) {
      const call = () => this.lookUpNew(path, { port: PORTS.allowed, waitMs: 1000 });
      const hasEcho = ({ reached }: Outcome) => reached.length > 0;
      opened.push(
        ...(await eventually(`a call after ${path.title}`, call, hasEcho, DEADLINE_MS)).reached,
      );
    }
    return opened;
  }

  /** Waits until the agent has loaded both policy tables, holds answers, and learns on each path. */
  async awaitLearning(paths = this.paths()): Promise<void> {
    const commands = [
      "nft list set inet ringwall_dns alive | grep expires",
      ...["ringwall", "ringwall_guests"].map((table) => `nft list chain inet ${table} learn_names`),
    ];
    const isHolding = () => this.lab.sh("node", "sleep 0.1", ...commands).catch(() => "");
    await eventually("the agent holds answers", isHolding, Boolean, DEADLINE_MS);
    await this.awaitOpening(paths);
  }

  /** Expects an answer on each path, and returns the new addresses. */
  async expectAnswers(paths = this.paths(), options: Partial<LookUp> = {}): Promise<string[]> {
    const given: string[] = [];
    for (const path of paths) {
      const { addresses } = await this.lookUpNew(path, options);
      expect(addresses, path.title).toHaveLength(1);
      given.push(...addresses);
    }
    return given;
  }

  async awaitOpen(addresses: readonly string[]): Promise<void> {
    const isAll = (calls: readonly string[]) => calls.length === addresses.length * CLIENTS.length;
    await eventually(`${addresses} are open`, () => this.reached(addresses), isAll);
  }

  async expectOpen(addresses: readonly string[], from: readonly Name[] = CLIENTS): Promise<void> {
    for (const name of from)
      expect(await this.peer(name).call("reach", addresses, PORTS.allowed), name).toEqual(
        addresses,
      );
  }

  async expectClosed(addresses: readonly string[], from: readonly Name[] = CLIENTS): Promise<void> {
    expect(await this.reached(addresses, from)).toEqual([]);
  }

  /** Returns a line for each call that is echoed at once. */
  async reached(
    addresses: readonly string[],
    from: readonly Name[] = CLIENTS,
    port = PORTS.allowed,
  ): Promise<string[]> {
    const calls = from.map(async (name) => {
      const reached = await this.peer(name).call("reach", addresses, port, SILENCE_MS);
      return reached.map((address) => `${name} to ${address}`);
    });
    return (await Promise.all(calls)).flat();
  }
}
