/** Compares the engine's policies, `explain` and the matrix with the reference evaluator. */
import {
  addressColumn,
  addressRow,
  connectionMatrix,
  explainConnection,
  Reachability,
} from "@ringwall/analysis";
import { renderPolicies } from "@ringwall/engine/testing";
import { containsCidr, containsTraffic, type RulesetSpec } from "@ringwall/policy";
import { decideOne, hasDomain, provenance, rulesInOrder } from "@ringwall/rendered";
import { SeededRandom } from "@ringwall/testkit";
import {
  icmpPort,
  icmpTypesOfPorts,
  Protocol,
  protocolOfIpNumber,
  RuleDirection,
} from "@ringwall/wire";
import { type DrawnFleet, drawNamedFleet } from "../../support/agreement/draw-fleet.ts";
import { ARRIVALS, NAMES, withContext } from "../../support/agreement/draw-names.ts";
import {
  ADDRESSES,
  allProbes,
  describeProbe,
  isIpv6,
  OUTSIDER,
  type PacketProbe,
  workloadOf,
} from "../../support/agreement/probes.ts";
import { interfaceCovers } from "../../support/oracle/names.ts";
import { PacketOracle } from "../../support/oracle/packets.ts";
import { compareNames } from "./compare-names.ts";

type Addresses = typeof ADDRESSES;

/**
 * `explain` and the matrix answer for workloads, not addresses. With one address per machine their
 * answers are about single packets. With all addresses, they say whether any packet passes.
 */
const ADDRESS_CHOICES: readonly Addresses[] = [
  ADDRESSES,
  ...[
    (list: readonly string[]) => list[0],
    (list: readonly string[]) => list.at(-2),
    (list: readonly string[]) => list.at(-1),
  ].map(
    (pick) => new Map(Array.from(ADDRESSES, ([machine, list]) => [machine, [pick(list) ?? ""]])),
  ),
];

/** Returns one line for each answer that differs from the oracle's, on the fleet of a seed. */
export function findDisagreements(seed: number): string[] {
  const chance = new SeededRandom(seed);
  const fleet = drawNamedFleet(chance);
  const addresses = ADDRESS_CHOICES[seed % ADDRESS_CHOICES.length] ?? ADDRESSES;
  const workloads = fleet.workloads.map((each) => ({
    ...each,
    addresses: addresses.get(each.id) ?? [],
    ...(chance.happens(0.2) && { host: "hypervisor" }),
  }));
  return [
    ...compareEngine(fleet),
    ...compareAnalysis({ ...fleet, workloads }, addresses, chance),
    ...compareNames(fleet),
  ].map((line) => `seed ${seed}: ${line}`);
}

/** Compares the verdict and the deciding rule at each end of every probe. */
function compareEngine({ configuration, workloads }: DrawnFleet): string[] {
  const oracle = new PacketOracle(configuration, workloads);
  const probes = allProbes().map(withContext);
  const covers = memoizedCovers();
  return Array.from(renderPolicies(configuration, workloads)).flatMap(([id, policy]) =>
    (["inbound", "outbound"] as const).flatMap((end) => {
      const direction = end === "inbound" ? RuleDirection.INBOUND : RuleDirection.OUTBOUND;
      const rules = rulesInOrder(policy, direction);
      return probes.flatMap((probe) => {
        const [own, peer] =
          end === "inbound" ? [probe.to, probe.source] : [probe.from, probe.destination];
        if (own !== id) return [];
        const { allowed, rule } = decideOne(
          rules,
          { direction, interface: probe.interface ?? "", ...trafficOf(probe) },
          (each) =>
            hasDomain(each, probe.names ?? []) || each.peerCidrs.some((cidr) => covers(cidr, peer)),
        );
        const expected = oracle.decide(id, end, probe);
        const by = rule === undefined ? undefined : provenance(rule.id).authoredId;
        // A policy omits `closed-in` where the default denies the same packets.
        const isSameRule =
          by === expected.rule || (by === undefined && expected.rule === "closed-in");
        if (allowed === expected.allowed && isSameRule) return [];
        return `engine, ${end}: ${describeProbe(probe)}: ${allowed} by ${by}, expected ${expected.allowed} by ${expected.rule}`;
      });
    }),
  );
}

function compareAnalysis(fleet: DrawnFleet, addresses: Addresses, chance: SeededRandom): string[] {
  const { configuration, workloads } = fleet;
  const oracle = new PacketOracle(configuration, workloads);
  const isAllowedByRules = (probe: PacketProbe) =>
    (probe.from === OUTSIDER || oracle.decide(probe.from, "outbound", probe).allowed) &&
    (probe.to === OUTSIDER || oracle.decide(probe.to, "inbound", probe).allowed);
  const byMatrix = matrixOf(fleet);
  const groups = Map.groupBy(allProbes(addresses), (probe) =>
    [...endsOf(probe), probe.protocol, probe.port].join(),
  );
  return Array.from(groups.values()).flatMap((group) => {
    const [probe] = group;
    if (probe === undefined) return [];
    // A question without an interface is about any of them.
    const arrival = chance.pick([undefined, undefined, ...ARRIVALS]);
    const probes = (arrival ? [arrival] : ARRIVALS).flatMap((name) =>
      group.map((each) => ({ ...each, interface: name })),
    );
    const names = chance.some(NAMES, 2);
    const title = `${describeProbe(probe)}, on ${arrival ?? "any interface"}`;
    const passes = probes.some((each) =>
      oracle.passes(workloadOf(each.from), workloadOf(each.to), { ...each, names }),
    );
    const { protocol, port } = trafficOf(probe);
    const types =
      protocol === Protocol.ICMP
        ? { icmpTypes: icmpTypesOfPorts([{ start: port, end: port }]) }
        : {};
    const explained = explainConnection(
      configuration,
      workloads,
      ...endsOf(probe),
      port,
      protocol,
      { ...types, interface: arrival, names },
    );
    const wrong = [];
    if (explained.allowed !== passes)
      wrong.push(`explain: ${title}, named [${names}]: ${explained.reason}`);
    // The matrix counts the last addresses of an expired workload among those outside the fleet.
    if (workloads.some(({ id, presence }) => id === probe.from && presence === "expired"))
      return wrong;
    const isListed = byMatrix({ ...probe, interface: arrival });
    // For hosts with both IP versions, the matrix lists all of ICMP even if only one version passes.
    if (isListed && protocol === Protocol.ICMP && addresses === ADDRESSES) return wrong;
    if (isListed !== probes.some(isAllowedByRules)) wrong.push(`matrix: ${title}: ${isListed}`);
    return wrong;
  });
}

/** Returns a function that looks up a probe in the matrix, which ignores modes. */
function matrixOf({ configuration, workloads }: DrawnFleet): (probe: PacketProbe) => boolean {
  const cidrOf = (address: string) => `${address}/${isIpv6(address) ? 128 : 32}`;
  // The matrix has rows and columns only for prefixes that some rule names.
  const peers = (ADDRESSES.get(OUTSIDER) ?? []).map((address) => ({ cidr: cidrOf(address) }));
  const naming: RulesetSpec = {
    name: "outsider",
    scope: { app: ["none"] },
    rules: [{ peers, entries: [{ protocol: "tcp" }] }],
  };
  const reach = new Reachability(
    { ...configuration, rulesets: [...configuration.rulesets, naming] },
    workloads,
  );
  const groups = workloads.map((_, at) => [at]);
  const cells = connectionMatrix(reach, groups, groups);
  return (probe) => {
    const [row = -1, column = -1] = [probe.from, probe.to].map((id) =>
      workloads.findIndex((each) => each.id === id),
    );
    const cell =
      row < 0
        ? addressRow(reach, [cidrOf(probe.source)], groups)[column]
        : column < 0
          ? addressColumn(reach, [cidrOf(probe.destination)], groups)[row]
          : cells[row]?.[column];
    const { protocol, port } = trafficOf(probe);
    const isArrival = (pattern: string) =>
      !probe.interface || interfaceCovers(pattern, probe.interface);
    const listed = cell?.ports.filter(({ interfaces }) => interfaces?.some(isArrival) ?? true);
    return containsTraffic(listed ?? [], protocol, port);
  };
}

/** Names each end as a user would: a workload by its id, the outsider by its address. */
function endsOf({ from, to, source, destination }: PacketProbe): [from: string, to: string] {
  return [workloadOf(from) ?? source, workloadOf(to) ?? destination];
}

function trafficOf(probe: PacketProbe): { protocol: Protocol; port: number } {
  const protocol = protocolOfIpNumber(probe.protocol);
  const isIcmp = protocol === Protocol.ICMP;
  return {
    protocol,
    port: isIcmp ? icmpPort(probe.port, isIpv6(probe.source) ? 6 : 4) : probe.port,
  };
}

/** `containsCidr` parses both arguments on every call, which would dominate the run time. */
function memoizedCovers(): (cidr: string, address: string) => boolean {
  const known = new Map<string, boolean>();
  return (cidr, address) => {
    const key = `${cidr} ${address}`;
    const covers = known.get(key) ?? containsCidr(cidr, address);
    known.set(key, covers);
    return covers;
  };
}
