/** Draws valid policies in which many rules of different tiers and actions match the same probes. */
import { EVERY_WORKLOAD, parseSelector } from "@ringwall/labels";
import type {
  Configuration,
  EntrySpec,
  PeerSpec,
  RuleSpec,
  RulesetSpec,
  SelectorSpec,
  WorkloadSpec,
} from "@ringwall/policy";
import type { SeededRandom } from "@ringwall/testkit";
import { drawNames } from "./draw-names.ts";
import { ADDRESSES, HOSTS } from "./probes.ts";

/** A configuration and the workloads that it applies to. */
export interface DrawnFleet {
  readonly configuration: Configuration;
  readonly workloads: readonly WorkloadSpec[];
}

const ROLES = ["web", "api", "db"] as const;
const ZONES = ["east", "west"] as const;

const ENTRIES: readonly [EntrySpec, ...EntrySpec[]] = [
  { protocol: "any" },
  { protocol: "any" },
  { protocol: "any" },
  { protocol: "tcp" },
  { protocol: "tcp", ports: ["80"] },
  { protocol: "tcp", ports: ["23-443"] },
  { protocol: "tcp", ports: ["22", "443-8080"] },
  { protocol: "udp" },
  { protocol: "udp", ports: ["54-80"] },
  { protocol: "sctp" },
  { protocol: "sctp", ports: ["3868"] },
  { protocol: "icmp" },
  { protocol: "icmp", types: ["echo-request"] },
  { protocol: "icmp", types: ["timestamp-request"] },
  { protocol: "icmp", types: ["8", "139"] },
  { protocol: "icmp", types: ["v6-128", "v4-13"] },
  ...["gre", "47", "esp", "ah", "vrrp", "89"].map((protocol) => ({ protocol })),
];

/** A network, and parts of it that separate its machines. */
interface Prefixes {
  readonly whole: string;
  readonly parts: readonly [string, ...string[]];
}

/** The workloads that a fleet has, and the prefixes that its rules name. */
export interface Topology {
  readonly addresses: ReadonlyMap<string, readonly string[]>;
  readonly v4: Prefixes;
  readonly v6: Prefixes;
}

const THREE_HOSTS: Topology = {
  addresses: new Map(HOSTS.map((id) => [id, ADDRESSES.get(id) ?? []])),
  v4: { whole: "10.1.0.0/16", parts: ["10.1.0.1/32", "10.1.0.2/31", "10.1.0.4/32", "10.1.1.0/24"] },
  v6: { whole: "fd00:1::/120", parts: ["fd00:1::1/128", "fd00:1::2/127", "fd00:1::4/128"] },
};

/** Draws a fleet whose hosts may be expired or in any mode. Every fleet has the same documents. */
export function drawFleet(chance: SeededRandom, topology = THREE_HOSTS): DrawnFleet {
  const { v4, v6 } = topology;
  const workloads = [...topology.addresses].map(
    ([id, addresses]): WorkloadSpec => ({
      id,
      labels: { app: "fleet" },
      addresses,
      rows: [],
      outbounds: [],
      presence: chance.happens(0.1) ? "expired" : "live",
      enforced: false,
    }),
  );
  const inventory = workloads.map(({ id }) => ({
    name: id,
    workload: id,
    labels: {
      role: chance.pick(ROLES),
      ...(chance.happens(0.7) ? { zone: chance.pick(ZONES) } : {}),
    },
    mode: chance.happens(0.85)
      ? ("enforced" as const)
      : chance.pick(["simulation", "visibility"] as const),
  }));
  const tiers = [
    "admin",
    "admin",
    undefined,
    undefined,
    undefined,
    "baseline",
    "baseline",
  ] as const;
  const configuration = {
    rulesets: chance
      .shuffled(tiers)
      .map((tier, at) => drawRuleset(`ruleset-${at}`, tier, chance, topology)),
    services: [{ name: "service", entries: [chance.pick(ENTRIES), chance.pick(ENTRIES)] }],
    addressGroups: [{ name: "group", cidrs: [chance.pick([v4.whole, ...v4.parts]), v6.whole] }],
    routes: [],
    inventory,
  };
  return { configuration, workloads };
}

/** Like `drawFleet`, but two fleets in three also have rules by domain and by interface. */
export function drawNamedFleet(chance: SeededRandom, topology = THREE_HOSTS): DrawnFleet {
  const fleet = drawFleet(chance, topology);
  if (chance.happens(1 / 3)) return fleet;
  return { ...fleet, configuration: drawNames(fleet.configuration, chance) };
}

function drawRuleset(
  name: string,
  tier: RulesetSpec["tier"],
  chance: SeededRandom,
  topology: Topology,
): RulesetSpec {
  const isTiered = tier !== undefined;
  const drawRules = () =>
    Array.from({ length: chance.between(isTiered ? 1 : 0, 3) }, (_, at) =>
      drawRule(`rule-${at}`, isTiered, chance, topology),
    );
  const lists = chance.pick(isTiered ? ["in", "out", "both", "both"] : ["in", "in", "out", "both"]);
  return {
    name,
    ...(chance.happens(0.1) ? { enabled: false } : {}),
    ...(isTiered ? { tier } : {}),
    ...(isTiered && chance.happens(0.5) ? { priority: chance.pick([0, 500, 1000]) } : {}),
    scope: drawSelector(chance),
    ...(lists === "out" ? {} : { rules: drawRules() }),
    ...(lists === "in" ? {} : { outbound: drawRules() }),
  };
}

function drawRule(
  name: string,
  isTiered: boolean,
  chance: SeededRandom,
  topology: Topology,
): RuleSpec {
  return {
    name,
    ...(chance.happens(0.05) ? { enabled: false } : {}),
    ...(isTiered ? { action: chance.pick(["allow", "deny", "pass"] as const) } : {}),
    peers: Array.from({ length: chance.between(1, 2) }, () => drawPeer(chance, topology)),
    ...(chance.happens(0.2) ? { services: ["service"] } : {}),
    entries: Array.from({ length: chance.between(1, 3) }, () => chance.pick(ENTRIES)),
  };
}

function drawPeer(chance: SeededRandom, { v4, v6 }: Topology): PeerSpec {
  return chance.pick<PeerSpec>([
    { workloads: drawSelector(chance) },
    { workloads: drawSelector(chance) },
    { workloads: EVERY_WORKLOAD },
    { cidr: chance.pick(["0.0.0.0/0", "::/0", ...v4.parts, ...v6.parts]) },
    { cidr: v4.whole, except: [chance.pick(v4.parts)] },
    { cidr: v6.whole, except: [chance.pick(v6.parts)] },
    { addressGroup: "group" },
    { addressGroup: "group", except: [chance.pick(v4.parts), chance.pick(v6.parts)] },
  ]);
}

function drawSelector(chance: SeededRandom): SelectorSpec {
  const text = chance.pick([
    "app=fleet",
    `role=${chance.pick(ROLES)}`,
    `role=${chance.shuffled(ROLES).slice(0, 2).join("|")}`,
    `role=* role!=${chance.pick(ROLES)}`,
    `app=fleet zone!=${chance.pick(ZONES)}`,
    "zone=*",
    "role=* zone!=*",
  ]);
  return parseSelector(text);
}
