/** Random documents that use tiers, outbound rules, every protocol, `except`, operators and names. */
import { EVERY_WORKLOAD } from "@ringwall/labels";
import type {
  EntrySpec,
  InventorySpec,
  PeerSpec,
  RuleSpec,
  RulesetSpec,
  SelectorSpec,
  ServiceSpec,
} from "@ringwall/policy";
import type { SeededRandom } from "./seeded-random.ts";
import {
  CIDRS,
  LABELS,
  randomEntries,
  randomPeer,
  randomSelector,
  randomUnit,
  SERVICE_NAMES,
} from "./small-estate.ts";

const PROTOCOLS = ["sctp", "gre", "47", "esp", "ah", "VRRP", "89", "ip-4", "any", "any"] as const;
const ICMP_TYPES = [
  "echo-request",
  "packet-too-big",
  "timestamp-request",
  "0",
  "255",
  "v4-8",
  "v6-128",
];

const DOMAINS = ["api.example.com", "API.Example.com.", "*.example.com", "*.b.example.net"];
const INTERFACES = ["wg0", "wg*", "WG0", "eth0.7"] as const;

/** Generators for each kind of document that has such forms. */
export const ORDERED_FORMS = { ruleset, service, unit };

function ruleset(name: string, chance: SeededRandom): RulesetSpec {
  const tier = chance.pick([undefined, undefined, "admin", "baseline"] as const);
  const rules = (extend: typeof withDomains) =>
    Array.from({ length: chance.between(0, 3) }, (_, index) =>
      rule(`${name}-${index}`, tier !== undefined, chance),
    ).map((each) =>
      (each.action ?? "allow") === "allow" && chance.happens(0.3) ? extend(each, chance) : each,
    );
  const lists = chance.pick(["in", "out", "both"] as const);
  return {
    name,
    ...(chance.happens(0.1) ? { enabled: false } : {}),
    ...(tier === undefined ? {} : { tier }),
    ...(tier !== undefined && chance.happens(0.7)
      ? { priority: chance.pick([0, 1, 1_000] as const) }
      : {}),
    scope: selector(chance),
    ...(lists === "out" ? {} : { rules: rules(withInterfaces) }),
    ...(lists === "in" ? {} : { outbound: rules(withDomains) }),
  };
}

function service(name: string, chance: SeededRandom): ServiceSpec {
  return { name, entries: entries(chance) };
}

function unit(name: string, chance: SeededRandom): InventorySpec {
  const plain = randomUnit(name, chance);
  return plain.selector === undefined ? plain : { ...plain, selector: selector(chance) };
}

function rule(name: string, isTiered: boolean, chance: SeededRandom): RuleSpec {
  return {
    name,
    ...(chance.happens(0.1) ? { enabled: false } : {}),
    ...(isTiered ? { action: chance.pick(["allow", "deny", "pass"] as const) } : {}),
    peers: Array.from({ length: chance.between(0, 3) }, () => peer(chance)),
    services: chance.some(SERVICE_NAMES, 1),
    entries: chance.happens(0.9) ? entries(chance) : [],
  };
}

function withInterfaces(rule: RuleSpec, chance: SeededRandom): RuleSpec {
  return { ...rule, interfaces: [chance.pick(INTERFACES), ...chance.some(INTERFACES, 2)] };
}

function withDomains(rule: RuleSpec, chance: SeededRandom): RuleSpec {
  const named = chance.some(DOMAINS, 3).map((domain) => ({ domain }));
  return { ...rule, peers: chance.shuffled([...rule.peers, ...named]) };
}

function peer(chance: SeededRandom): PeerSpec {
  const plain = randomPeer(chance);
  if (plain.workloads !== undefined) {
    return { workloads: chance.happens(0.2) ? EVERY_WORKLOAD : selector(chance) };
  }
  return chance.happens(0.5) ? plain : { ...plain, except: chance.some(CIDRS, 2) };
}

function selector(chance: SeededRandom): SelectorSpec {
  const terms = Object.entries(chance.happens(0.6) ? randomSelector(chance) : {});
  const count = terms.length === 0 ? chance.between(1, 2) : chance.between(0, 1);
  for (const [key, values] of chance.shuffled(Object.entries(LABELS)).slice(0, count)) {
    if (chance.happens(terms.length === 0 ? 0.9 : 0.2)) terms.push([`${key}?`, ["*"]]);
    else terms.push([`${key}!`, chance.happens(0.3) ? ["*"] : [chance.pick(values)]]);
  }
  return Object.fromEntries(terms);
}

function entries(chance: SeededRandom): EntrySpec[] {
  return randomEntries(chance, 1).map((entry) => {
    if (chance.happens(0.4)) return entry;
    if (chance.happens(0.3)) return { protocol: "icmp", types: chance.some(ICMP_TYPES, 3) };
    return { ...entry, protocol: chance.pick(PROTOCOLS) };
  });
}
