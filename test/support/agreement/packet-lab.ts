import { compileNftables } from "@ringwall/agent";
import { Netlab } from "@ringwall/devenv";
import { nameSetName } from "@ringwall/domain-names";
import { renderPolicies } from "@ringwall/engine/testing";
import { SeededRandom } from "@ringwall/testkit";
import type { WorkloadPolicy } from "@ringwall/wire";
import { findUnexpected, runIn } from "../kernel/packet-probes.ts";
import { domainCovers } from "../oracle/names.ts";
import { PacketOracle } from "../oracle/packets.ts";
import { drawNamedFleet } from "./draw-fleet.ts";
import { NAMES_BY_ADDRESS, withContext } from "./draw-names.ts";
import { ADDRESSES, allProbes, isIpv6, type PacketProbe, workloadOf } from "./probes.ts";

/** Network namespaces that run the engine's policies as compiled by the agent, without a control plane. */
export class PacketLab implements AsyncDisposable {
  readonly #lab: Netlab;

  private constructor(lab: Netlab) {
    this.#lab = lab;
  }

  static async open(): Promise<PacketLab> {
    const lab = await Netlab.open("a");
    try {
      for (const [machine, addresses] of ADDRESSES) {
        await lab.addHost(
          machine,
          addresses.map((each) => `${each}/${isIpv6(each) ? 64 : 16}`),
        );
      }
    } catch (error) {
      await lab[Symbol.asyncDispose]();
      throw error;
    }
    return new PacketLab(lab);
  }

  /** Installs the policies of a seed. Returns one line for each probe that contradicts the oracle. */
  async findDisagreements(seed: number): Promise<string[]> {
    const { configuration, workloads } = drawNamedFleet(new SeededRandom(seed));
    const namespaces = new Map(Array.from(this.#lab.hosts, ([name, { netns }]) => [name, netns]));
    await Promise.all(
      Array.from(renderPolicies(configuration, workloads), ([id, policy]) =>
        runIn(
          namespaces.get(id) ?? "",
          ["nft", "-f", "-"],
          compileNftables(policy, { logPerSecond: 0 }) + learningScript(policy),
        ),
      ),
    );
    const oracle = new PacketOracle(configuration, workloads);
    const passes = (probe: PacketProbe) =>
      oracle.passes(workloadOf(probe.from), workloadOf(probe.to), probe);
    const wrong = await findUnexpected(namespaces, allProbes().map(withContext), passes);
    return wrong.map((line) => `seed ${seed}: ${line}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#lab[Symbol.asyncDispose]();
  }
}

/** Fills a policy's name sets, as its agent would after the look-ups. */
function learningScript({ orderedRules }: WorkloadPolicy): string {
  const lines = orderedRules
    .flatMap(({ domains }) => domains)
    .flatMap((pattern) =>
      [...NAMES_BY_ADDRESS]
        .filter(([, names]) => names.some((name) => domainCovers(pattern, name)))
        .map(([address]) => {
          const set = nameSetName(pattern, isIpv6(address) ? "ip6" : "ip");
          return `add element inet ringwall ${set} { ${address} }\n`;
        }),
    );
  return lines.join("");
}
