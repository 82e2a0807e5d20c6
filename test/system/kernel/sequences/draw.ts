/** Draws a sequence from a seed alone, so that timing never changes it. */
import { derivedSeed, SeededRandom, seededRandom } from "@ringwall/testkit";
import { addRecoveries } from "./draw-recoveries.ts";
import { GUESTS, HOSTS, type Name, PORTS, SITE_PREFIXES, serviceOf, WORKLOADS } from "./network.ts";
import type { Document, Step } from "./step.ts";

const EVERYWHERE = [{ cidr: "0.0.0.0/0" }, { cidr: "::/0" }];
const LAN = [{ cidr: "10.1.0.0/24" }, { cidr: "fd00:1::/64" }];
const SITES = SITE_PREFIXES.map((cidr) => ({ cidr }));
const ANY = [{ protocol: "any" }];
const DNS_RULE = {
  name: "dns",
  peers: EVERYWHERE,
  entries: ["tcp", "udp"].map((protocol) => ({ protocol, ports: [53] })),
};

/** Each guest has routes to the others. */
const GUESTS_CALL = GUESTS.map((name) => ({
  kind: "Inventory",
  name: `${name}-calls`,
  selector: `name=${name}`,
  outbounds: GUESTS.filter((other) => other !== name).map(serviceOf),
}));

/** Returns a sequence that starts with a commit. */
export function drawSequence(seed: number): Step[] {
  const random = seededRandom(seed);
  const chance = new SeededRandom(derivedSeed(seed, "names"));
  const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)] as T;
  const isolation = (name: Name): Step[] => {
    // A quarantined workload cannot be the one that investigates.
    const allow = pick(
      isolated.includes("web") ? ["office" as const] : (["office", "web"] as const),
    );
    return [
      { kind: "quarantine", name, ...(random() < 0.4 && { allow }) },
      { kind: "release", name },
    ];
  };
  const isolated: Name[] = [pick(HOSTS), pick(GUESTS)];
  // Features meet when their steps concern the same workload.
  const favour = (names: readonly Name[]) =>
    pick(random() < 0.5 ? names : names.filter((name) => isolated.includes(name)));
  const moved = favour(GUESTS);
  const commit = (kind: "commit" | "trial"): Step => ({
    kind,
    documents: drawDocuments(pick, chance),
  });
  const threads: Step[][] = [
    [commit("trial"), { kind: "rollback" }, commit("commit")],
    ...isolated.map(isolation),
    [
      { kind: "move", name: moved },
      { kind: "admit", name: moved },
    ],
    [{ kind: "readdress", name: favour(HOSTS) }],
    [{ kind: "readdress", name: favour(GUESTS) }],
    [{ kind: "restart", name: favour(HOSTS), how: pick(["stop", "crash", "flush"] as const) }],
  ];
  const steps = [commit("commit")];
  while (threads.some((thread) => thread.length > 0)) {
    steps.push(...pick(threads.flatMap((thread) => thread.map(() => thread))).splice(0, 1));
  }
  const insert = (step: Step) => steps.splice(chance.between(1, steps.length), 0, step);
  insert({ kind: "drift", name: favour(HOSTS) });
  insert({ kind: "tunnel", name: favour(HOSTS), device: pick(["wg0", "wg1"]) });
  return addRecoveries(steps, seed, () => drawDocuments(pick, chance));
}

/** Draws rules and modes. Every draw has the same documents, so it replaces the previous one. */
function drawDocuments(pick: <T>(list: readonly T[]) => T, chance: SeededRandom): Document[] {
  const some = (count: number) =>
    `name=${[...new Set(Array.from({ length: count }, () => pick(WORKLOADS)))].join("|")}`;
  const port = () => {
    const { protocol, port } = pick(PORTS);
    return [{ protocol, ports: [port] }];
  };
  const rule = (name = "first") => ({
    name,
    peers: pick([EVERYWHERE, LAN, [{ workloads: some(4) }], [{ workloads: some(8) }]]),
    entries: pick([ANY, port(), port()]),
  });
  const deny = () => ({ ...rule(), action: "deny", peers: [{ workloads: some(3) }] });
  const rulesets = [
    { name: "common", scope: "name=*", rules: [rule(), rule("second")] },
    { name: "served", scope: some(6), rules: [rule()] },
    {
      name: "limited",
      scope: some(4),
      outbound: [rule(), rule("second"), DNS_RULE, drawDomainRule(chance)],
    },
    { name: "guard-in", tier: "admin", scope: some(5), rules: [deny()] },
    { name: "guard-out", tier: "admin", scope: some(2), outbound: [deny()] },
    ...drawNamedRulesets(chance),
  ];
  const modes = WORKLOADS.map((name) => ({
    kind: "Inventory",
    name: `mode-${name}`,
    selector: `name=${name}`,
    mode: pick(["enforced", "enforced", "enforced", "enforced", "simulation", "visibility"]),
  }));
  return [
    ...rulesets.map((ruleset) => ({ kind: "Ruleset", ...ruleset })),
    ...modes,
    ...GUESTS_CALL,
  ];
}

function drawDomainRule(chance: SeededRandom): object {
  const domains = [
    chance.pick(["*.example.net", "*.example.net", "*.cdn.example.net"]),
    chance.pick(["API.example.com.", "*.example.com", "example.com"]),
  ];
  return {
    name: "by-name",
    peers: domains.map((domain) => ({ domain })),
    entries: chance.pick<object[]>([ANY, [{ protocol: "tcp", ports: [8080] }]]),
  };
}

/** Draws rules by interface, and rules that close the sites except by name. */
function drawNamedRulesets(chance: SeededRandom): (Record<string, unknown> & { name: string })[] {
  const some = (count: number) => `name=${chance.shuffled(WORKLOADS).slice(0, count).join("|")}`;
  const through = (name: string, interfaces: readonly string[]) => ({
    name,
    peers: EVERYWHERE,
    interfaces,
    entries: chance.pick<object[]>([ANY, [{ protocol: "tcp", ports: [5432] }]]),
  });
  const deny = (peers: typeof SITES) => ({ name: "sites", action: "deny", peers, entries: ANY });
  const tunnel = through("tunnel", chance.pick([["wg0"], ["wg*"], ["tun0", "wg0"]]));
  const local = through("local", chance.shuffled(["eth0", "br0", "virbr0", "v-*"]).slice(0, 2));
  return [
    { name: "tunnel", scope: "name=*", rules: [tunnel] },
    {
      name: "local",
      tier: "admin",
      priority: chance.pick([1, 999]),
      scope: some(3),
      rules: [local],
    },
    {
      name: "named",
      tier: "baseline",
      priority: 1,
      scope: some(7),
      outbound: [drawDomainRule(chance)],
    },
    { name: "unnamed", tier: "baseline", scope: "name=*", outbound: [DNS_RULE, deny(SITES)] },
    { name: "guard-sites", tier: "admin", scope: some(2), outbound: [deny(SITES.slice(1))] },
  ];
}
