/** The real agent in a virtual machine. It has no bus there, and starts from its stored policies. */
import { cp, mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { testKeys } from "@ringwall/testkit";
import { NameFleet } from "../../../support/dns/name-fleet.ts";
import { NameNetwork } from "../../../support/dns/name-network.ts";
import type { AgentOnNode } from "../../../support/dns/outage-cases.ts";
import { ADDRESSES, type Machines } from "../../../support/kernel/guest-lab.ts";
import { program } from "../../../support/programs.ts";
import { bundleProgram, fetchNft, type VirtualMachine } from "./virtual-machine.ts";
import { connectPeers } from "./virtual-peers.ts";

/** Returns a folder with the programs, each release's nft, and the state of an agent that ran here. */
export async function packAgent(nftReleases: readonly string[]): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "ringwall-payload-"));
  const copy = (from: string, to: string) =>
    cp(from, join(folder, to), { recursive: true, verbatimSymlinks: true });
  for (const release of nftReleases) await copy(await fetchNft(release), release);
  await copy(dirname(program("agent")), "programs");
  await copy(join(await testKeys(), "everything"), "keys");
  await bundleProgram(join(import.meta.dirname, "piped-peer.ts"), join(folder, "peer.mjs"));
  await using fleet = await NameFleet.open();
  await fleet.signal("SIGTERM");
  await copy(fleet.node.stateDir, "state");
  await copy(fleet.node.guestsFile, "guests.yaml");
  return folder;
}

export class VirtualAgent implements AgentOnNode {
  readonly network: NameNetwork;
  readonly #vm: VirtualMachine;
  readonly #args: readonly string[];
  #pid = "";

  constructor(vm: VirtualMachine, lab: Machines, args: readonly string[]) {
    this.network = new NameNetwork(lab, connectPeers(vm));
    this.#vm = vm;
    this.#args = args;
  }

  async start(): Promise<void> {
    const command = [
      `ip netns exec ${this.network.lab.netns("node")} nice -n -20 node /payload/programs/agent.mjs`,
      `--workload node --addresses ${ADDRESSES.node.join()} --backend nftables`,
      "--state-dir /payload/state --guests /payload/guests.yaml --keys /payload/keys",
      "--nats-url nats://127.0.0.1:4222",
      ...this.#args,
    ];
    const environment = "OTEL_SDK_DISABLED=true NODE_COMPILE_CACHE=/tmp/compiled";
    this.#pid = await this.#vm.sh(
      `${environment} ${command.join(" ")} >/tmp/agent.log 2>&1 &`,
      "printf $!",
    );
    try {
      await this.network.awaitLearning();
    } catch (cause) {
      throw new Error(`the agent learns nothing:\n${await this.log()}`, { cause });
    }
  }

  async signal(name: NodeJS.Signals): Promise<void> {
    await this.#vm.sh(`kill -${name.slice(3)} ${this.#pid}`);
    if (name === "SIGTERM" || name === "SIGKILL")
      await this.#vm.sh(`while [ -e /proc/${this.#pid}/exe ]; do sleep 0.2; done`);
  }

  log(): Promise<string> {
    return this.#vm.sh("tail -n 30 /tmp/agent.log");
  }
}
