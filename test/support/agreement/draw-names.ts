/** Adds domains and interfaces to a drawn configuration. */
import type { Configuration, RuleSpec } from "@ringwall/policy";
import type { SeededRandom } from "@ringwall/testkit";
import type { PacketProbe } from "./probes.ts";

/** The interfaces of the labs' machines, a tunnel, and names that are close to theirs. */
const INTERFACES = ["eth0", "eth*", "eth0*", "eth", "ETH0", "wg0", "w*"] as const;
/** Each pattern matches at least one of these. */
export const ARRIVALS = ["eth0", "eth0.7", "eth", "ETH0", "wg0", "wlan0", "tun0"] as const;
const DOMAINS = [
  "api.example.com",
  "API.Example.com.",
  "example.com",
  "*.example.com",
  "*.example.net",
  "*.cdn.example.net",
] as const;

/** The names for which a resolver has given each address. Workloads can have names too. */
export const NAMES_BY_ADDRESS: ReadonlyMap<string, readonly string[]> = new Map([
  ["10.1.0.4", ["api.example.com"]],
  ["fd00:1::4", ["a.b.cdn.example.net"]],
  ["10.1.0.1", ["example.net", "myexample.com"]],
  ["10.1.1.2", ["example.com", "cdn.example.net"]],
  ["fd00:1::3", ["www.api.example.com"]],
]);
export const NAMES: readonly string[] = [...NAMES_BY_ADDRESS.values()].flat();

/** Returns a probe that arrives on `eth0`, and whose destination has been looked up. */
export function withContext(probe: PacketProbe): PacketProbe {
  return { ...probe, interface: "eth0", names: NAMES_BY_ADDRESS.get(probe.destination) };
}

/** Limits some inbound allow rules to interfaces, and gives some outbound allow rules domains. */
export function drawNames(configuration: Configuration, chance: SeededRandom): Configuration {
  const some = (list: readonly string[]) => chance.shuffled(list).slice(0, chance.between(1, 2));
  const edit = (rules: readonly RuleSpec[], change: (rule: RuleSpec) => Partial<RuleSpec>) =>
    rules.map((rule) =>
      (rule.action ?? "allow") === "allow" && chance.happens(0.4)
        ? { ...rule, ...change(rule) }
        : rule,
    );
  const interfaces = () => ({ interfaces: some(INTERFACES) });
  const domains = ({ peers }: RuleSpec) => ({
    peers: [...peers.slice(1), ...some(DOMAINS).map((domain) => ({ domain }))],
  });
  const rulesets = configuration.rulesets.map((ruleset) => ({
    ...ruleset,
    ...(ruleset.rules && { rules: edit(ruleset.rules, interfaces) }),
    ...(ruleset.outbound && { outbound: edit(ruleset.outbound, domains) }),
  }));
  return { ...configuration, rulesets };
}
