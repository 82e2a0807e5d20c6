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

const V4_PARTS = ["10.1.0.1/32", "10.1.0.2/31", "10.1.0.4/32", "10.1.1.0/24"] as const;
const V6_PARTS = ["fd00:1::1/128", "fd00:1::2/127", "fd00:1::4/128"] as const;

/** Draws a fleet whose hosts may be expired or in any mode. Every fleet has the same documents. */
export function drawFleet(chance: SeededRandom): DrawnFleet {
  const workloads = HOSTS.map(
    (id): WorkloadSpec => ({
      id,
      labels: { app: "fleet" },
      addresses: ADDRESSES.get(id) ?? [],
      rows: [],
      outbounds: [],
      presence: chance.happens(0.1) ? "expired" : "live",
      enforced: false,
    }),
  );
  const inventory = HOSTS.map((id) => ({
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
    rulesets: chance.shuffled(tiers).map((tier, at) => drawRuleset(`ruleset-${at}`, tier, chance)),
    services: [{ name: "service", entries: [chance.pick(ENTRIES), chance.pick(ENTRIES)] }],
    addressGroups: [
      { name: "group", cidrs: [chance.pick(["10.1.0.0/16", ...V4_PARTS]), "fd00:1::/120"] },
    ],
    routes: [],
    inventory,
  };
  return { configuration, workloads };
}

function drawRuleset(name: string, tier: RulesetSpec["tier"], chance: SeededRandom): RulesetSpec {
  const isTiered = tier !== undefined;
  const drawRules = () =>
    Array.from({ length: chance.between(isTiered ? 1 : 0, 3) }, (_, at) =>
      drawRule(`rule-${at}`, isTiered, chance),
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

function drawRule(name: string, isTiered: boolean, chance: SeededRandom): RuleSpec {
  return {
    name,
    ...(chance.happens(0.05) ? { enabled: false } : {}),
    ...(isTiered ? { action: chance.pick(["allow", "deny", "pass"] as const) } : {}),
    peers: Array.from({ length: chance.between(1, 2) }, () => drawPeer(chance)),
    ...(chance.happens(0.2) ? { services: ["service"] } : {}),
    entries: Array.from({ length: chance.between(1, 3) }, () => chance.pick(ENTRIES)),
  };
}

function drawPeer(chance: SeededRandom): PeerSpec {
  return chance.pick<PeerSpec>([
    { workloads: drawSelector(chance) },
    { workloads: drawSelector(chance) },
    { workloads: EVERY_WORKLOAD },
    { cidr: chance.pick(["0.0.0.0/0", "::/0", ...V4_PARTS, ...V6_PARTS]) },
    { cidr: "10.1.0.0/16", except: [chance.pick(V4_PARTS)] },
    { cidr: "fd00:1::/120", except: [chance.pick(V6_PARTS)] },
    { addressGroup: "group" },
    { addressGroup: "group", except: [chance.pick(V4_PARTS), chance.pick(V6_PARTS)] },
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
