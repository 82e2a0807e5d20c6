/** A real control plane, and a real agent that enforces the node of a `NameNetwork` and its guests. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS, BusRelay, Netlab } from "@ringwall/devenv";
import type { NameCounts } from "@ringwall/domain-names";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { expect } from "vitest";
import { runAsAdmin } from "../cli/run-as-admin.ts";
import { AgentProcess } from "../kernel/agent-process.ts";
import { ADDRESSES, connectGuests, GUESTS, type Machines } from "../kernel/guest-lab.ts";
import { runIn } from "../kernel/packet-probes.ts";
import { ControlPlane } from "../plane/control-plane.ts";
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

export class NameFleet implements AgentOnNode, AsyncDisposable {
  readonly network: NameNetwork;
  readonly plane: ControlPlane;
  readonly netlab: Netlab;
  readonly #parts: Disposable[] = [];
  #agent: AgentProcess | undefined;

  private constructor(plane: ControlPlane, netlab: Netlab) {
    this.plane = plane;
    this.netlab = netlab;
    const netns = (name: string) => netlab.hosts.get(name)?.netns ?? name;
    const lab: Machines = {
      netns,
      sh: (name, ...lines) => runIn(netns(name), ["sh", "-ec", lines.join("\n")]),
      nft: (name, script) => runIn(netns(name), ["nft", "-f", "-"], script),
    };
    this.network = new NameNetwork(lab, (name) => this.startPeer(name));
  }

  /** Returns when every workload is enforced. `tag` makes the names of the namespaces unique. */
  static async open(tag: string, domains = DOMAINS, args = TRUST_ALL): Promise<NameFleet> {
    const fleet = new NameFleet(await ControlPlane.start(), await Netlab.open(tag));
    try {
      await fleet.#connect();
      await fleet.#enrol(args);
      await fleet.allow(domains);
      return fleet;
    } catch (error) {
      await fleet[Symbol.asyncDispose]();
      throw error;
    }
  }

  get agent(): AgentProcess {
    if (this.#agent === undefined) throw new Error("no agent was started");
    return this.#agent;
  }

  file(name: string): string {
    return join(this.plane.directory, name);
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
    const peer = new DnsPeer(netns, wrapper);
    this.#parts.push(peer);
    return peer;
  }

  /** Replaces the agent, without waiting for the new one. It must look up the name of its bus. */
  async launch(args: readonly string[] = TRUST_ALL, wrapper?: readonly string[]): Promise<void> {
    await this.#agent?.stop();
    const etc = {
      "resolv.conf": `nameserver ${RESOLVERS.remote[0]}`,
      "nsswitch.conf": "hosts: dns",
    };
    const node = { name: "node", netns: this.network.lab.netns("node"), addresses: [] };
    this.#agent = new AgentProcess(node, {
      stateDir: this.file("state"),
      natsUrl: "nats://bus.test:4222",
      args: ["--guests", this.file("guests.yaml"), "--addresses", ADDRESSES.node.join(), ...args],
      environment: { RUNTIME_DIRECTORY: this.plane.directory },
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
    this.agent.signal(name);
    if (name === "SIGTERM") expect((await this.agent.ended).code).toBe(0);
    if (name === "SIGKILL") await this.agent.ended;
  }

  /** Runs the CLI, and expects it to succeed. */
  async ringwall(line: string): Promise<string> {
    const { code, output } = await runAsAdmin(this.plane, line.split(" "));
    expect(code, `${line}\n${output}\n${this.#agent?.log.slice(-3000)}`).toBe(0);
    return output;
  }

  async apply(documents: string, flags = " --wait=90"): Promise<void> {
    await writeFile(this.file("rules.yaml"), documents);
    await this.ringwall(`apply -f ${this.file("rules.yaml")}${flags}`);
  }

  /** Sets the domains that the node and its clients may call. */
  allow(domains: readonly string[], flags?: string): Promise<void> {
    const peers = JSON.stringify(domains.map((domain) => ({ domain })));
    const rule =
      domains.length > 0 ? `{ peers: ${peers}, entries: ${entriesFor(PORTS.allowed)} }` : "";
    return this.apply(`kind: Ruleset\nname: names\nscope: names=yes\noutbound: [${rule}]\n`, flags);
  }

  /** Lists the lab's guests for the agent, with these changes. */
  listGuests(changes: Readonly<Record<string, readonly string[]>> = {}): Promise<void> {
    const guests = Object.fromEntries(GUESTS.map((name) => [name, ADDRESSES[name]]));
    return writeFile(this.file("guests.yaml"), JSON.stringify({ ...guests, ...changes }));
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
    const read = async () => (await runAsAdmin(this.plane, ["get", "workloads", id])).output;
    await eventually(`${id} is ${wanted}`, read, (text) => wanted.test(text), 100_000);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#agent?.crash();
    for (const part of this.#parts) part[Symbol.dispose]();
    await this.netlab[Symbol.asyncDispose]();
    await this.plane[Symbol.asyncDispose]();
  }

  async #connect(): Promise<void> {
    const { netlab, plane, network } = this;
    this.#parts.push(
      await BusRelay.open(netlab, plane.directory, Number(new URL(plane.nats.url).port)),
    );
    for (const name of ["node", "far"] as const)
      await netlab.addHost(name, [`${ADDRESSES[name][0]}/24`, `${ADDRESSES[name][1]}/64`]);
    for (const name of GUESTS) await netlab.addHost(name, []);
    await connectGuests(network.lab);
    await network.build();
    await network.setNames({ "bus.test": { addresses: [new URL(BUS_URLS.v4).hostname] } });
  }

  async #enrol(args: readonly string[]): Promise<void> {
    const admit = (line: string) => this.plane.must(["workload", "admit", ...line.split(" ")]);
    await admit(`node --key ${AGENT_KEY} lab=yes names=yes dns=server`);
    for (const name of GUESTS) await admit(`${name} --host node lab=yes ${LABELS[name]}`);
    await this.apply(DNS_RULES, "");
    await this.listGuests();
    await this.launch(args);
    for (const name of ["node", ...GUESTS]) await this.awaitState(name, /SYNCED/);
    await this.ringwall("mode lab=yes enforced --expect 5 --expect-closed 3 --wait=90");
  }
}
