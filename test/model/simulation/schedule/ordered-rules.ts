/** Random rulesets with tiers, deny, pass and outbound rules. */
import { type Choice, CIDRS, type Declaration, type EstateFile, GROUPS, ROLES } from "./estate.ts";

/** Seeds from this one on use ordered rules. Lower seeds keep the schedules of the corpus. */
export const FIRST_ORDERED_SEED = 1_000_000_000;

const EVERYBODY = [{ cidr: "0.0.0.0/0" }, { cidr: "::/0" }];

const ENTRIES = [
  { protocol: "any" },
  { protocol: "any" },
  { protocol: "tcp" },
  { protocol: "tcp", ports: ["80", "443"] },
  { protocol: "udp", ports: ["443-6379"] },
  { protocol: "icmp" },
  { protocol: "gre" },
];

/**
 * The kinds of ruleset, with the actions of their rules. `OpeningChecks` relies on pass rules being
 * in one tier only.
 */
const KINDS = [
  { name: "guard-a", tier: "admin", actions: ["deny", "deny", "pass", "allow"] },
  { name: "guard-b", tier: "admin", actions: ["deny", "deny", "pass", "allow"] },
  { name: "fallback", tier: "baseline", actions: ["deny", "allow"] },
  { name: "egress", tier: undefined, actions: ["allow"] },
];

/** Returns a random change to one ruleset with ordered rules. */
export function someOrderedRuleset(pick: Choice): EstateFile {
  const { name, tier, actions } = pick(KINDS);
  const rules = (list: string) =>
    Array.from({ length: pick([0, 1, 2, 3]) }, (_, index) => {
      const action = pick(actions);
      return {
        name: `${list}${index}`,
        action,
        peers: somePeers(action, pick),
        entries: [pick(ENTRIES)],
      };
    });
  const document = {
    kind: "Ruleset",
    name,
    ...(tier === undefined ? {} : { tier, priority: pick([10, 20]) }),
    scope: pick([`role=${pick(ROLES)}`, "env=prod", `env=* role!=${pick(ROLES)}`]),
    ...pick([
      { rules: rules("in") },
      { outbound: rules("out") },
      { rules: rules("in"), outbound: rules("out") },
    ]),
  };
  const text = JSON.stringify(document);
  const path = `policy/ruleset/${name}/ruleset.yaml`;
  return { layer: "core", path, text: pick([text, text, text, text, undefined]) };
}

function somePeers(action: string, pick: Choice): readonly object[] {
  const selected = { workloads: pick([`role=${pick(ROLES)}`, "env=prod", "env=dev", "*"]) };
  const named = pick([
    { addressGroup: pick(GROUPS) },
    { cidr: pick(CIDRS) },
    { cidr: "10.0.0.0/8", except: ["10.0.1.0/24"] },
  ]);
  // No rule allows everybody: the checker takes a host that passes every probe for not enforced.
  return pick([
    [selected],
    [selected],
    [named],
    [named, selected],
    action === "allow" ? [named] : EVERYBODY,
  ]);
}

/** Returns a workload without an agent, at an address that rules also name by prefix. */
export function someVisitor(workload: string, pick: Choice): Declaration {
  const labels = { role: pick(ROLES), env: pick(["prod", "dev"]) };
  return { workload, labels, addresses: [pick(["10.200.3.4", "203.0.113.9"])], services: [] };
}
