import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { DOCUMENT_TYPES, folderOf } from "@ringwall/policy";
import { eventually } from "@ringwall/testkit";
import { withResolvConf } from "../../../support/kernel/agent-process.ts";
import { DEADLINE_MS, Lab } from "../../../support/lab/lab.ts";
import {
  baseAddresses,
  CONTAINER,
  type Document,
  exemptionsOf,
  HOSTS,
  type HostSettings,
  MACHINES,
  PORTS,
  type Target,
} from "./draw.ts";
import type { Path, ReadJson } from "./predictions.ts";

/** One connection to try. */
export interface Probe {
  readonly path: Path;
  readonly target: Target;
}

interface WorkloadJson {
  readonly id: string;
  readonly state: string;
  readonly mode: string;
  readonly addresses: readonly string[];
  readonly facts: Readonly<Record<string, string>>;
}

const POLL_MS = 300;
const KINDS = ["Inventory", "Ruleset", "Service", "AddressGroup", "ConnectionTests"] as const;

/** Three workloads, an outsider and a container on one link. */
export class VerdictFleet extends Lab {
  #settings: ReadonlyMap<string, HostSettings> = new Map();

  /** Starts everything but the agents, which `configure` starts. */
  static async open(): Promise<VerdictFleet> {
    const fleet = await VerdictFleet.start({ ports: PORTS });
    return fleet.setUp(() => fleet.#addMachines());
  }

  /** Runs the CLI with `--json`. Exit code 1 is a result. */
  readonly read: ReadJson = async (...args) => {
    const { code, stdout, stderr } = await this.plane.ringwall([...args, "--json"]);
    const document = JSON.parse(stdout);
    if (code <= 1 && document.error === undefined) return document;
    throw new Error(`${args.join(" ")} exited with ${code}: ${stdout}${stderr}`);
  };

  /** Writes a declared repo and returns the options that name it. */
  async writeRepo(name: string, documents: readonly Document[]): Promise<string[]> {
    const repo = this.file(name);
    const write = async (path: string, content: object) => {
      await mkdir(dirname(join(repo, path)), { recursive: true });
      // JSON is YAML.
      await writeFile(join(repo, path), JSON.stringify(content, null, 1));
    };
    const target = { gateway: "site", environment: "prod", os: "linux" };
    await write("targets/prod.yaml", { schema_version: 1, ...target });
    await write("gateways/site/manifest.yaml", { schema_version: 1, types: KINDS.map(folderOf) });
    for (const document of documents) {
      const folder = `gateways/site/resources/${folderOf(document.kind)}/${document.name}`;
      await write(`${folder}/${DOCUMENT_TYPES[document.kind]}.yaml`, document);
    }
    return ["--repo", repo, "--env", "prod"];
  }

  /** Applies host settings, restarts the agents and waits until they have reported the settings. */
  async configure(settings: ReadonlyMap<string, HostSettings>): Promise<void> {
    await Promise.all(HOSTS.map((name) => this.host(name).stopAgent()));
    for (const [name, { extraAddresses, translations }] of settings) {
      const host = this.host(name);
      for (const { address, device } of this.#settings.get(name)?.extraAddresses ?? [])
        await host.sh(`ip address del ${address}/32 dev ${device}`);
      for (const { address, device } of extraAddresses)
        await host.sh(`ip address add ${address}/32 dev ${device}`);
      await host.nft(natScript(translations));
    }
    this.#settings = settings;
    for (const [name, { alwaysAccept, alwaysSend, fallback, resolvers }] of settings) {
      const file = this.file(`${name}-resolv.conf`);
      await writeFile(file, resolvers.map((address) => `nameserver ${address}\n`).join(""));
      const environment = {
        RINGWALL_ALWAYS_ACCEPT: alwaysAccept.join(),
        RINGWALL_ALWAYS_SEND: alwaysSend.join(),
        RINGWALL_FALLBACK_PORTS: fallback.join(),
      };
      this.host(name).startAgent({ environment, wrapper: withResolvConf(file) });
    }
    const hasFacts = (facts: WorkloadJson["facts"], own: HostSettings | undefined) => {
      if (own === undefined) return false;
      const { alwaysAccept, alwaysSend, fallback, fallbackSend } = exemptionsOf(own);
      return (
        facts.always_accept === alwaysAccept.join() &&
        facts.always_send === alwaysSend.join() &&
        facts.fallback === fallback.join() &&
        facts.fallback_send === fallbackSend.join()
      );
    };
    const isReported = ({ id, state, addresses, facts }: WorkloadJson) =>
      state === "SYNCED" &&
      hasFacts(facts, settings.get(id)) &&
      addresses.toSorted().join() === this.addressesOf(id).toSorted().join();
    await this.#untilAll("the agents' reports", isReported);
  }

  /** Commits a policy and waits until every agent has it and the registry shows its modes. */
  async applyPolicy(policy: readonly Document[]): Promise<void> {
    const repo = await this.writeRepo("policy", policy);
    const planned = await this.read<{ modes: { closed: string[] } }>("plan", ...repo);
    await this.read(
      "apply",
      ...repo,
      `--expect-closed=${planned.modes.closed.length}`,
      "--wait=120",
      "--override=random policies narrow fallback ports",
    );
    const modes = new Map(policy.map(({ workload, mode }) => [workload, mode]));
    await this.#untilAll(
      "the policy's modes",
      ({ id, mode, state }) => state === "SYNCED" && mode === modes.get(id),
    );
    await this.synced();
  }

  /** The network namespace of each machine. */
  get namespaces(): ReadonlyMap<string, string> {
    return new Map(Array.from(this.net.hosts, ([name, { netns }]) => [name, netns]));
  }

  /** Every address that a machine has now. */
  addressesOf(machine: string): string[] {
    const extra = this.#settings.get(machine)?.extraAddresses ?? [];
    return [...baseAddresses(machine), ...extra.map(({ address }) => address)];
  }

  /** Sends real packets and returns the outcome of each probe: `open`, `silent` or `refused`. */
  async send(probes: readonly Probe[], timeoutMs: number): Promise<Map<Probe, string>> {
    for (const host of HOSTS) await this.#forgetDatagrams(host);
    const outcomes = new Map<Probe, string>();
    await Promise.all(
      MACHINES.map(async (name) => {
        const own = probes.filter(({ path }) => path.from === name);
        const attempts = own.map(({ path: { source, to }, target }) => {
          return { ...target, source, address: baseAddresses(to)[source.includes(":") ? 1 : 0] };
        });
        const results = await this.host(name).peer.tryAll(attempts, timeoutMs);
        for (const [at, probe] of own.entries()) outcomes.set(probe, results[at]?.outcome ?? "");
      }),
    );
    return outcomes;
  }

  async #untilAll(what: string, holds: (workload: WorkloadJson) => boolean): Promise<void> {
    const outdated = async () => {
      const { workloads } = await this.read<{ workloads: WorkloadJson[] }>("get", "workloads");
      const waiting = workloads.filter((each) => !holds(each));
      // Polling at full speed would take the processor from the agents.
      if (waiting.length > 0) await setTimeout(POLL_MS);
      return waiting.map((each) => JSON.stringify(each)).join("\n");
    };
    await eventually(what, outdated, (text) => text === "", DEADLINE_MS);
  }

  async #addMachines(): Promise<void> {
    for (const name of MACHINES) {
      const [v4, v6] = baseAddresses(name);
      await this.addHost(name, { addresses: [`${v4}/16`, `${v6}/64`] });
    }
    for (const name of HOSTS) {
      await this.host(name).sh("sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1");
      await this.admit(name, "app=fleet");
    }
  }

  /** A datagram that reuses a source port or a ping id would pass as part of an earlier flow. */
  async #forgetDatagrams(host: string): Promise<void> {
    for (const [family, protocol] of [
      ["ipv4", "udp"],
      ["ipv6", "udp"],
      ["ipv4", "icmp"],
      ["ipv6", "icmpv6"],
    ] as const) {
      await this.host(host)
        .run("conntrack", "-D", "-f", family, "-p", protocol)
        .catch((error) => {
          // conntrack exits with 1 if it had nothing to delete.
          if (!String(error).includes(" 0 flow entries")) throw error;
        });
    }
  }
}

/** Replaces the host's own NAT tables, as an administrator or a container runtime writes them. */
function natScript(translations: HostSettings["translations"]): string {
  const [v4, v6] = baseAddresses(CONTAINER);
  const table = (family: string, container: string, inUrl: string) => {
    const rules = translations.map(({ kind, dialled, delivered }) => {
      const action = kind === "redirect" ? "redirect to " : `dnat to ${inUrl}`;
      return `fib daddr type local ${dialled.protocol} dport ${dialled.port} ${action}:${delivered.port}`;
    });
    return `
      add table ${family} own
      delete table ${family} own
      table ${family} own {
        chain prerouting {
          type nat hook prerouting priority dstnat
          ${rules.join("\n")}
        }
        chain postrouting {
          type nat hook postrouting priority srcnat
          ${family} daddr ${container} ct status dnat masquerade
        }
      }`;
  };
  return table("ip", v4, v4) + table("ip6", v6, `[${v6}]`);
}
