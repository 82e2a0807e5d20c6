/** Draws a sequence from a seed alone, so that timing never changes it. */
import { seededRandom } from "@ringwall/testkit";
import { GUESTS, HOSTS, type Name, PORTS, WORKLOADS } from "./network.ts";

export interface Document {
  readonly kind: string;
  readonly name: string;
}

export type Step =
  /** A trial is a commit that nobody confirms. */
  | { readonly kind: "commit" | "trial"; readonly documents: readonly Document[] }
  | { readonly kind: "rollback" }
  | { readonly kind: "quarantine"; readonly name: Name; readonly allow?: Name }
  | { readonly kind: "release" | "readdress" | "move" | "admit"; readonly name: Name }
  | { readonly kind: "restart"; readonly name: Name; readonly how: "stop" | "crash" | "flush" };

const EVERYWHERE = [{ cidr: "0.0.0.0/0" }, { cidr: "::/0" }];
const LAN = [{ cidr: "10.1.0.0/24" }, { cidr: "fd00:1::/64" }];
const ANY = [{ protocol: "any" }];

/** Returns a sequence that starts with a commit and has every kind of step. */
export function drawSequence(seed: number): Step[] {
  const random = seededRandom(seed);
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
  const commit = (kind: "commit" | "trial"): Step => ({ kind, documents: drawDocuments(pick) });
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
  return steps;
}

/** Draws rules and modes. Every draw has the same documents, so it replaces the previous one. */
function drawDocuments(pick: <T>(list: readonly T[]) => T): Document[] {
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
    { name: "limited", scope: some(4), outbound: [rule(), rule("second")] },
    { name: "guard-in", tier: "admin", scope: some(5), rules: [deny()] },
    { name: "guard-out", tier: "admin", scope: some(2), outbound: [deny()] },
  ];
  const modes = WORKLOADS.map((name) => ({
    kind: "Inventory",
    name: `mode-${name}`,
    selector: `name=${name}`,
    mode: pick(["enforced", "enforced", "enforced", "enforced", "simulation", "visibility"]),
  }));
  return [...rulesets.map((ruleset) => ({ kind: "Ruleset", ...ruleset })), ...modes];
}
