// The part of verdicts.test.ts that covers tiers, outbound rules and every protocol.
import { rulesetDocument, type WorkloadSpec } from "@ringwall/policy";
import type { SeededRandom } from "@ringwall/testkit";
import { drawFleet } from "../../../support/agreement/draw-fleet.ts";
import {
  allProbes,
  describeProbe,
  isIpv6,
  type PacketProbe,
  workloadOf,
} from "../../../support/agreement/probes.ts";
import { findUnexpected } from "../../../support/kernel/packet-probes.ts";
import { PacketOracle } from "../../../support/oracle/packets.ts";
import { nameOfNumber } from "../../../support/oracle/protocols.ts";
import { type Document, exemptionsOf, HOSTS, type HostSettings, OUTSIDER } from "./draw.ts";
import type { VerdictFleet } from "./fleet.ts";

/** Number of probes per policy that `explain` is asked about, and again for SSH and DNS. Each is a call of the CLI. */
const EXPLAINED = 16;

/**
 * Commits a random ordered policy and sends every probe through the agents' rules. Returns one line
 * for each packet, and each answer of `explain`, that contradicts the oracle. The hosts must have no
 * NAT rules of their own.
 */
export async function checkOrderedPolicy(
  fleet: VerdictFleet,
  settings: ReadonlyMap<string, HostSettings>,
  chance: SeededRandom,
): Promise<string[]> {
  const { configuration, workloads: drawn } = drawFleet(chance);
  const { inventory, rulesets, services, addressGroups } = configuration;
  await fleet.applyPolicy([
    ...inventory.map((unit): Document => ({ kind: "Inventory", ...unit })),
    ...services.map((service): Document => ({ kind: "Service", ...service })),
    ...addressGroups.map((group): Document => ({ kind: "AddressGroup", ...group })),
    ...rulesets.map(
      (spec): Document => ({ ...rulesetDocument(spec), kind: "Ruleset", name: spec.name }),
    ),
  ]);
  const workloads = drawn.map(
    (each): WorkloadSpec => ({ ...each, presence: "live", addresses: fleet.addressesOf(each.id) }),
  );
  const oracle = new PacketOracle(configuration, workloads, (id) => {
    const own = settings.get(id);
    return own && exemptionsOf(own);
  });
  const passes = (probe: PacketProbe) =>
    oracle.passes(workloadOf(probe.from), workloadOf(probe.to), probe);
  const usual = allProbes(
    new Map([...HOSTS, OUTSIDER].map((name) => [name, fleet.addressesOf(name)])),
  );
  const lookups = usual.filter(({ port }) => port === 123).map((each) => ({ ...each, port: 53 }));
  const probes = [...usual, ...lookups];
  const exempt = probes.filter(({ port }) => port === 22 || port === 53);
  const wrong = await findUnexpected(fleet.namespaces, probes, passes);
  for (const probe of [probes, exempt].flatMap((all) => chance.shuffled(all).slice(0, EXPLAINED))) {
    const args = explainArgs(probe);
    const { allowed, reason } = await fleet.read<{ allowed: boolean; reason: string }>(
      "explain",
      ...args,
    );
    // `explain` answers for workloads: a connection is allowed if it passes between any of their addresses.
    const asked = probes.filter((each) => explainArgs(each).join() === args.join());
    if (allowed !== asked.some(passes)) wrong.push(`explain: ${describeProbe(probe)}: ${reason}`);
  }
  return wrong;
}

function explainArgs({ from, to, source, destination, protocol, port }: PacketProbe): string[] {
  const name = nameOfNumber(protocol);
  const icmp = `icmp/${isIpv6(source) ? "v6" : "v4"}-${port}`;
  const target = name === "icmp" ? icmp : port === 0 ? name : `${port}/${name}`;
  return [workloadOf(from) ?? source, workloadOf(to) ?? destination, target];
}
