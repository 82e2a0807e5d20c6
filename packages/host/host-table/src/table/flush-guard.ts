/** The layout of the table that keeps an enforced host closed while its own table is missing. */
import {
  ADDRESSED_CHAIN,
  ADDRESSED_HERE,
  ADDRESSED_NAT_CHAIN,
  AFTER_IPVS,
  agentChain,
  baseChain,
  baselineRules,
  type Chain,
  DNS,
  type DynamicSet,
  dialledAlwaysAcceptRules,
  EVALUATED_CONNECTION_RULES,
  FAMILIES,
  GUARD_TABLES,
  GUEST_HOOKS,
  joinRule,
  outboundBaselineRules,
  passLabelled,
  protocolMatch,
  REDIRECTED_HERE,
  regularChain,
  SEEN_BEFORE_NAT,
  SET_SENT_LABEL,
  type Table,
  TO_RESOLVER,
  TO_SERVICE,
  WAS_EVALUATED,
  WAS_SENT,
} from "@ringwall/nftables";
import { compareRules, quarantineRole } from "@ringwall/rendered";
import { EnforcementMode, Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { SELECT_DIRECT, selectChains } from "../direct/select-chains.ts";
import type { CompileOptions } from "./compile-options.ts";
import { LOAD_GUARD_SETS } from "./load-guard.ts";
import type { PolicyRule } from "./policy-rules.ts";
import type { Ruleset } from "./ruleset.ts";

/** If the table stays missing for this long, the fallback ports open, so that someone can log in and repair it. */
const RESCUE_SECONDS = 120;

const QUARANTINE_PREFIX = "quarantine_";
const DROP = 'counter drop comment "not evaluated"';

/**
 * Returns the guard for a ruleset, or undefined unless it is enforced. The guard drops a new connection that the
 * table has not labelled, unless it passes for every peer. It must lose its outbound chain before the table does.
 */
export function compileHostGuard(
  ruleset: Ruleset,
  options: CompileOptions,
  rescueSeconds = RESCUE_SECONDS,
): Table | undefined {
  if (ruleset.mode !== EnforcementMode.ENFORCED) return undefined;
  const isQuarantines = ({ name }: { name: string }) => name.startsWith(QUARANTINE_PREFIX);
  // These drop the packets of open connections, which keep their labels. They also stand for the rules below.
  const quarantine = ruleset.chains.filter(isQuarantines);
  const rules = Array.from(ruleset.rules.values(), ({ rule }) => rule).filter(
    (rule) => quarantineRole(rule) !== "peer",
  );
  const { true: inbound = [], false: outbound = [] } = Object.groupBy(
    rules,
    ({ direction }) => `${direction === RuleDirection.INBOUND}` as const,
  );
  const agent = agentChain(undefined);
  return {
    name: GUARD_TABLES.host,
    addressSets:
      quarantine.length > 0
        ? [...ruleset.addressSets.filter(isQuarantines), ...LOAD_GUARD_SETS]
        : [],
    dynamicSets: clockSets(rescueSeconds),
    chains: [
      ...inputChains(inbound, options),
      ...publishedChains(inbound, options),
      ...(outbound.some(({ isFallback }) => !isFallback)
        ? [
            ruleset.chains.find(({ name }) => name === agent.name) ?? agent,
            ...outputChains(outbound, options),
          ]
        : []),
      ...quarantine,
    ],
  };
}

function inputChains(rules: readonly PolicyRule[], options: CompileOptions): Chain[] {
  const { alwaysAccept = [], fallback = [], isNode, hasGuests } = options;
  const rescued = fallback.flatMap((traffic) =>
    FAMILIES.flatMap((family) => protocolMatch(traffic, family, "fallback") ?? []),
  );
  const unevaluated = regularChain("unevaluated", [
    ...baselineRules(alwaysAccept).filter((rule) => !EVALUATED_CONNECTION_RULES.includes(rule)),
    ...dialledAlwaysAcceptRules(alwaysAccept).map((rule) => `${REDIRECTED_HERE} ${rule}`),
    `${TO_RESOLVER.match} accept comment "resolver"`,
    'jump fallback_in comment "fallback"',
    'meta nfproto != @dropping add @waiting { meta nfproto } add @dropping { meta nfproto } comment "clock"',
    ...[...new Set(rescued)].map(
      (match) => `${match} meta nfproto != @waiting counter accept comment "rescue"`,
    ),
    DROP,
  ]);
  const input = (name: string, priority: number, ...spared: string[]) =>
    baseChain(name, { hook: "input", priority }, [
      ...passLabelled(WAS_EVALUATED, TO_SERVICE.match),
      ...spared,
      `goto ${unevaluated.name} comment "not evaluated"`,
    ]);
  // Without the guests' table, nothing labels the calls to Services, which IPVS takes out of this hook.
  const mayBeService = 'fib daddr . iif type != local accept comment "may be to a Service"';
  return [
    fallbackChain("fallback_in", rules, "matches"),
    unevaluated,
    ...(isNode && hasGuests
      ? [input("input", 1, mayBeService), input("after_ipvs", AFTER_IPVS + 1)]
      : [input("input", 1)]),
  ];
}

/** A node has NAT anyway, and NAT chains cost a connection's later packets nothing (addressed.ts). */
function publishedChains(rules: readonly PolicyRule[], options: CompileOptions): Chain[] {
  const { alwaysAccept = [], isNode, hasGuests } = options;
  const published = regularChain("published", [
    ...dialledAlwaysAcceptRules(alwaysAccept),
    'jump fallback_published comment "fallback"',
    DROP,
  ]);
  const toPublished = `${ADDRESSED_HERE} goto ${published.name} comment "published"`;
  const beforeSourceNat = { hook: "postrouting", priority: GUEST_HOOKS.inbound.priority + 2 };
  // The other tables usually label a connection first, which saves a lookup of its route.
  const afterOtherTables = { hook: "prerouting", priority: GUEST_HOOKS.sources.priority + 1 };
  const hooked =
    isNode && hasGuests
      ? [
          baseChain("addressed_nat", { ...afterOtherTables, type: "nat" }, [
            ...passLabelled(SEEN_BEFORE_NAT.match),
            ...ADDRESSED_NAT_CHAIN.rules,
          ]),
          baseChain("postrouting", { ...beforeSourceNat, type: "nat" }, [
            ...passLabelled(WAS_EVALUATED, TO_SERVICE.match),
            `ct status dnat ${toPublished}`,
          ]),
        ]
      : [
          baseChain("addressed", afterOtherTables, [
            ...passLabelled(ADDRESSED_HERE, SEEN_BEFORE_NAT.match),
            ...ADDRESSED_CHAIN.rules,
          ]),
          baseChain("forward", { hook: "forward", priority: 1 }, [
            ...passLabelled(WAS_EVALUATED),
            toPublished,
            ...(isNode ? [] : [SELECT_DIRECT]),
          ]),
        ];
  return [
    fallbackChain("fallback_published", rules, "published"),
    published,
    ...(isNode ? [] : selectChains(options, DROP)),
    ...hooked,
  ];
}

function outputChains(rules: readonly PolicyRule[], options: CompileOptions): Chain[] {
  const { alwaysSend = DNS, alwaysAccept = [], hasGuests } = options;
  return [
    fallbackChain("fallback_out", rules, "matches"),
    baseChain("output", { hook: "output", priority: "filter + 11" }, [
      ...passLabelled(WAS_SENT),
      ...outboundBaselineRules(alwaysSend, alwaysAccept, hasGuests).filter(
        (rule) => !rule.includes(SET_SENT_LABEL),
      ),
      'jump fallback_out comment "fallback"',
      DROP,
    ]),
  ];
}

/** Accepts the open fallback. The guard has no peers, so a deny rule that comes first closes its ports to all. */
function fallbackChain(
  name: string,
  rules: readonly PolicyRule[],
  path: "matches" | "published",
): Chain {
  const open = rules.filter(
    ({ isFallback, keepsSessions, action }) =>
      isFallback && !keepsSessions && action === RuleAction.ALLOW,
  );
  const denying = rules.filter(
    (rule) =>
      rule.action === RuleAction.DENY &&
      open.some((each) => compareRules(rule, each) < 0 && overlaps(rule, each)),
  );
  const lines = (some: readonly PolicyRule[], ending: string): string[] =>
    some.flatMap((rule) =>
      FAMILIES.flatMap((family) => rule[path][family].map((match) => joinRule(match, ending))),
    );
  const denied = lines(denying, 'return comment "denied to some"').sort();
  return regularChain(name, [
    ...new Set([...denied, ...lines(open, 'counter accept comment "fallback"')]),
  ]);
}

function overlaps({ traffic: one }: PolicyRule, { traffic: other }: PolicyRule): boolean {
  if (one.protocol === Protocol.ANY) return true;
  if (one.protocol !== other.protocol) return false;
  return (
    one.ports.length === 0 ||
    one.ports.some(({ start, end }) => other.ports.some((of) => start <= of.end && of.start <= end))
  );
}

/** The first dropped packet enters both sets, and leaves `waiting` when the rescue begins. A repair empties them. */
function clockSets(rescueSeconds: number): DynamicSet[] {
  return Object.entries({ dropping: "7d", waiting: `${rescueSeconds}s` }).map(
    ([name, timeout]) => ({
      name,
      declaration: `set ${name} { typeof meta nfproto; size 8; flags dynamic, timeout; timeout ${timeout}; }`,
    }),
  );
}
