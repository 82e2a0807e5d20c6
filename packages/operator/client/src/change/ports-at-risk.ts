/** Tells from the documents alone which fallback ports a change may close to some source. */
import { SSH_FALLBACK } from "@ringwall/analysis";
import {
  type Configuration,
  type PolicyRule,
  type RulesetSpec,
  rulesetCompiler,
} from "@ringwall/policy";
import { coversPort, distinctPortRanges, openFallback } from "@ringwall/rendered/decide";
import { type ProtocolPorts, parseProtocolPorts, RuleAction, RuleDirection } from "@ringwall/wire";
import type { Configurations } from "./before-after.ts";

/** An inbound rule that somebody wrote. */
interface ScopedRule extends PolicyRule {
  readonly scope: RulesetSpec["scope"];
}

/**
 * Returns the ports that some rule restricts after the change, unless nothing has changed that decides who
 * reaches them. `reported` has the agents' fallback ports, such as `tcp/2222`. SSH's default always counts.
 */
export function portsAtRisk(
  { before, after }: Pick<Configurations, "before" | "after">,
  reported: readonly string[],
): ProtocolPorts[] {
  const parsed = [...new Set(reported)].map(parseProtocolPorts);
  const watched = [
    ...SSH_FALLBACK.inbound.fallback,
    ...parsed.filter((each) => typeof each !== "string"),
  ];
  const [older, newer] = [inboundRules(before), inboundRules(after)];
  return [...Map.groupBy(watched, ({ protocol }) => protocol)].flatMap(([protocol, entries]) =>
    distinctPortRanges([...entries, ...older, ...newer], protocol).flatMap((range) => {
      const covers = (rule: ProtocolPorts) => coversPort(rule, protocol, range.start);
      if (!entries.some(covers)) return [];
      const port = { protocol, ports: [range] };
      const rules = newer.filter(covers);
      const isRestricted =
        openFallback(rules, [port]).length === 0 ||
        rules.some(({ action }) => action === RuleAction.DENY);
      if (!isRestricted) return [];
      return inputsOf(before, older.filter(covers)) === inputsOf(after, rules) ? [] : port;
    }),
  );
}

function inboundRules(configuration: Configuration): ScopedRule[] {
  const { compile } = rulesetCompiler(configuration);
  return configuration.rulesets.flatMap((ruleset) =>
    compile(ruleset)
      .filter(({ origin, direction }) => origin && direction === RuleDirection.INBOUND)
      .map((rule) => ({ ...rule, scope: ruleset.scope })),
  );
}

/** Returns a text that changes with the rules, and with all that decides whom they select and which hosts are enforced. */
function inputsOf(
  { addressGroups, inventory, containers = [] }: Configuration,
  rules: readonly ScopedRule[],
): string {
  const used = new Set(rules.flatMap(({ peers }) => peers.map((peer) => peer.addressGroup)));
  return JSON.stringify([
    rules.map(({ origin: _, ...rule }) => rule),
    addressGroups.filter(({ name }) => used.has(name)),
    inventory,
    containers,
  ]);
}
