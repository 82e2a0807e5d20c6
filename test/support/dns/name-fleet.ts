import { writeFile } from "node:fs/promises";
import { BUS_URLS } from "@ringwall/devenv";
import type { NameCounts } from "@ringwall/domain-names";
import { expect } from "vitest";
import { ADDRESSES, connectGuests, GUESTS } from "../kernel/guest-lab.ts";
import { runIn } from "../kernel/packet-probes.ts";
import type { Host } from "../lab/host.ts";
import { Lab } from "../lab/lab.ts";
import { program } from "../programs.ts";
import { DnsPeer } from "./dns-peer.ts";
import { NameNetwork, PORTS, RESOLVERS } from "./name-network.ts";
import type { AgentOnNode } from "./outage-cases.ts";

export const TRUST_ALL = ["--dns-resolvers", Object.values(RESOLVERS).flat().join()];
export const DOMAINS = ["*.allowed.test"];

/** Clients deny everything inbound. `routed2` has the rule by name, but none for DNS. */
const LABELS = {
  routed1: "names=yes dns=client",
  bridged1: "names=yes dns=client",
  routed2: "names=yes",
  bridged2: "dns=server",
};

const entriesFor = (port: number) =>
  `[{ protocol: udp, ports: [${port}] }, { protocol: tcp, ports: [${port}] }]`;

const DNS_RULES = `kind: Ruleset
name: dns-clients
scope: dns=client
outbound:
  - peers: [{ cidr: 0.0.0.0/0 }, { cidr: "::/0" }]
    entries: ${entriesFor(53)}
---
# The node also asks resolvers that are not its own.
kind: Ruleset
name: dns-node
scope: dns=server names=yes
outbound:
  - peers: [{ cidr: 0.0.0.0/0 }, { cidr: "::/0" }]
    entries: ${entriesFor(53)}
---
kind: Ruleset
name: dns-servers
scope: dns=server
rules:
  - peers: [{ workloads: names=yes }]
    entries: ${entriesFor(53)}
`;

interface Learned {
  readonly counts: NameCounts;
  readonly names: readonly { readonly address: string; readonly adopted: boolean }[];
}

/** A lab in which a real agent enforces the node of a `NameNetwork` and its guests. */
export class NameFleet extends Lab implements AgentOnNode {
  readonly network: NameNetwork = new NameNetwork(
    {
      netns: (name) => this.host(name).host.netns,
      sh: (name, ...lines) => this.host(name).sh(lines.join("\n")),
      nft: (name, script) => runIn(this.host(name).host.netns, ["nft", "-f", "-"], script),
    },
    (name) => this.startPeer(name),
  );

  /** Returns when every workload is enforced. */
  static async open(domains = DOMAINS, args = TRUST_ALL): Promise<NameFleet> {
    const onLink = ([v4, v6]: readonly string[]) => [`${v4}/24`, `${v6}/64`];
    const fleet = await NameFleet.start({
      hosts: {
        node: { addresses: onLink(ADDRESSES.node), hasGuests: true },
        far: { addresses: onLink(ADDRESSES.far) },
        ...Object.fromEntries(GUESTS.map((name) => [name, { addresses: [] }])),
      },
    });
    return fleet.setUp(async () => {
      await fleet.#connect();
      await fleet.#enrol(args);
      await fleet.allow(domains);
    });
  }

  get node(): Host {
    return this.host("node");
  }

  /** Where the agent looks for a follower's list. */
  get containerList(): string {
    return this.file("run/containers.json");
  }

  /** Returns a wrapper under which a program sees these files in /etc. */
  async withEtc(tag: string, files: Readonly<Record<string, string>>): Promise<string[]> {
    const mounts: string[] = [];
    for (const [name, text] of Object.entries(files)) {
      await writeFile(this.file(`${tag}-${name}`), `${text}\n`);
      mounts.push(`mount --bind ${this.file(`${tag}-${name}`)} /etc/${name}`);
    }
    return ["unshare", "--mount", "sh", "-ec", `${mounts.join("\n")}\nexec "$@"`, "sh"];
  }

  startPeer(netns: string, wrapper?: readonly string[]): DnsPeer {
    return this.use(new DnsPeer(netns, wrapper));
  }

  /** Replaces the agent, without waiting for the new one. It must look up the name of its bus. */
  async launch(args: readonly string[] = TRUST_ALL, wrapper?: readonly string[]): Promise<void> {
    await this.node.stopAgent();
    const etc = {
      "resolv.conf": `nameserver ${RESOLVERS.remote[0]}`,
      "nsswitch.conf": "hosts: dns",
    };
    this.node.startAgent({
      natsUrl: "nats://bus.test:4222",
      args: ["--addresses", ADDRESSES.node.join(), ...args],
      environment: {
        RUNTIME_DIRECTORY: this.plane.directory,
        RINGWALL_CONTAINER_LIST: this.containerList,
      },
      // Answers bypass an agent that gets no processor time for a second. A much higher priority
      // would starve the control planes of the tests that run beside this one.
      wrapper: ["nice", "-n", "-5", ...(wrapper ?? (await this.withEtc("agent", etc)))],
    });
  }

  async start(args?: readonly string[]): Promise<void> {
    await this.launch(args);
    await this.network.awaitLearning();
  }

  async signal(name: NodeJS.Signals): Promise<void> {
    const { agent } = this.node;
    agent.signal(name);
    if (name === "SIGTERM") expect((await agent.ended).code).toBe(0);
    if (name === "SIGKILL") await agent.ended;
  }

  /** Sets the domains that the node and its clients may call, and waits until that is in force. */
  async allow(domains: readonly string[]): Promise<void> {
    const peers = JSON.stringify(domains.map((domain) => ({ domain })));
    const rule =
      domains.length > 0 ? `{ peers: ${peers}, entries: ${entriesFor(PORTS.allowed)} }` : "";
    await this.apply(
      `kind: Ruleset\nname: names\nscope: names=yes\noutbound: [${rule}]\n`,
      "--wait=90",
    );
  }

  /** Lists the lab's guests for the agent, with these changes. */
  listGuests(changes: Readonly<Record<string, readonly string[]>> = {}): Promise<void> {
    const guests = Object.fromEntries(GUESTS.map((name) => [name, ADDRESSES[name]]));
    return this.node.listGuests({ ...guests, ...changes });
  }

  /** Runs `ringwall agent names` on the node. */
  async learned(filter = ""): Promise<Learned> {
    const command = `${process.execPath} ${program("ringwall")} agent names ${filter} --json`;
    return JSON.parse(
      await this.network.lab.sh("node", `RUNTIME_DIRECTORY=${this.plane.directory} ${command}`),
    );
  }

  /** Waits until the description of a workload matches. */
  async awaitState(id: string, wanted: RegExp): Promise<void> {
    await this.shows(`get workloads ${id}`, wanted);
  }

  async #connect(): Promise<void> {
    const { network } = this;
    await connectGuests(network.lab);
    await network.build();
    await network.setNames({ "bus.test": { addresses: [new URL(BUS_URLS.v4).hostname] } });
  }

  async #enrol(args: readonly string[]): Promise<void> {
    await this.admit("node", "lab=yes names=yes dns=server");
    for (const name of GUESTS) await this.admit(name, `lab=yes ${LABELS[name]}`, "node");
    await this.apply(DNS_RULES);
    await this.listGuests();
    await this.launch(args);
    await this.synced();
    await this.ringwall("mode lab=yes enforced --expect 5 --expect-closed 3 --wait=90");
  }
}
