/**
 * Keeps a connection that only a rule with interfaces allows on those interfaces, in both directions.
 * Conntrack records no interface, so these chains evaluate each packet of such a connection. They run
 * after the ordinary chains, so an `accept` here never admits a packet that the policy denies. The
 * README has an overview.
 */
import {
  ADDRESSED_HERE,
  AFTER_IPVS,
  BOUND_TO_INTERFACE as BOUND,
  baseChain,
  type Chain,
  DHCP_REQUESTS,
  DHCPV6_REQUESTS,
  ESSENTIAL_TRAFFIC,
  entryMatches,
  joinRule,
  L4,
  LEFT_TO_GUEST,
  regularChain,
  TO_RESOLVER,
  TO_SERVICE,
  WAS_EVALUATED,
  WITHOUT_SYN,
} from "@ringwall/nftables";
import { quarantineRole } from "@ringwall/rendered";
import { memoize, RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { type AcceptingPath, acceptingChains } from "./accepting-chains.ts";
import type { CompileOptions } from "./compile-options.ts";
import {
  type ConnectionKind,
  DIALLED,
  FROM_SERVER_PORTS,
  OWN_CLIENT_CHAIN,
  REDIRECTED,
  REVERSED,
} from "./connection-kinds.ts";
import type { RuleChains } from "./rule-chains.ts";
import { type CompiledRule, peerMatch } from "./ruleset.ts";

/** Accepts what needs no rule, and ICMP answers, whose type is not the one that a rule names. */
const EXEMPT_CHAIN = regularChain("interfaces_exempt", [
  accept("ct state related"),
  accept("ct status expected"),
  accept(`ct direction reply meta l4proto { ${L4.icmp}, ${L4["ipv6-icmp"]} }`),
  ...ESSENTIAL_TRAFFIC.map(({ match }) => accept(`ct direction original ${match}`)),
  ...[DHCP_REQUESTS, DHCPV6_REQUESTS].map(({ match }) => accept(`ct direction reply ${match}`)),
]);

/** A session that was opened through the fallback outlasts a rule that limits its port to interfaces. */
const UNBOUND_SESSION = `${WITHOUT_SYN} ct label & ${BOUND.bit} != ${BOUND.bit}`;

const DROP = 'counter drop comment "not on its interface"';

/**
 * A connection that has never needed an interface outlasts its rule. One that is older than the table
 * may have no room for labels, so the missing label says nothing about it.
 */
const DENIED_CHAIN = regularChain("interfaces_denied", [
  `${BOUND.match} ${DROP}`,
  accept(WAS_EVALUATED),
  DROP,
]);

/** A change of peers keeps the rules' chains, and so it keeps these. */
const cache = memoize((_: readonly Chain[]) => new WeakMap<CompileOptions, readonly Chain[]>());

/** Returns the chains for an enforced policy, each before the chains that refer to it. */
export function interfaceChains(compiled: RuleChains, options: CompileOptions): readonly Chain[] {
  const known = cache(compiled.chains);
  const chains = known.get(options) ?? buildChains([...compiled.rules.values()], options);
  known.set(options, chains);
  return chains;
}

function buildChains(all: readonly CompiledRule[], options: CompileOptions): Chain[] {
  // A quarantine's own chains decide which open connections it cuts. They spare those of agents.
  const rules = all.filter(
    ({ rule }) =>
      rule.direction === RuleDirection.INBOUND &&
      (rule.action === RuleAction.ALLOW || quarantineRole(rule) === undefined),
  );
  return [
    OWN_CLIENT_CHAIN,
    EXEMPT_CHAIN,
    DENIED_CHAIN,
    ...[DIALLED, REDIRECTED, REVERSED].flatMap((kind) => kindChains(kind, rules, options)),
    ...baseChains(options, options.hasContainers ? containerSkips(rules) : []),
  ];
}

/** Returns the rules that accept connections to which the host's rules with interfaces do not apply. */
function containerSkips(rules: readonly CompiledRule[]): string[] {
  const bindsAdmin = rules.some(({ rule }) => rule.hasInterfaces && rule.tier === RuleTier.ADMIN);
  return [TO_RESOLVER, ...(bindsAdmin ? [] : [LEFT_TO_GUEST])].map(({ match }) => accept(match));
}

/** Returns the chains that evaluate one kind of connection. The last one has the kind's name. */
function kindChains(
  kind: ConnectionKind,
  rules: readonly CompiledRule[],
  { alwaysAccept = [] }: CompileOptions,
): Chain[] {
  const [select, open, bound] = [`${kind.name}_select`, `${kind.name}_open`, `${kind.name}_bound`];
  const [arriving, leaving] = kind.directions;
  // The ports come first, because comparing them costs less than a lookup in the peers.
  const matches: AcceptingPath["matches"] = (rule, set) => {
    const { family } = set;
    const peer = peerMatch(set, `ct original ${family} ${kind.client}`);
    const state = rule.keepsSessions ? UNBOUND_SESSION : "";
    const isLocalOnly = kind === DIALLED && rule.published[family].length === 0;
    return kind
      .matches(rule.traffic, family, rule.id)
      .map((match) => joinRule(isLocalOnly ? "ct status & dnat == 0" : "", match, state, peer));
  };
  // The label comes before the interface, so that a packet on another interface sets it too.
  const through = (match: string, name: string) => [
    `${match} ${BOUND.set} ct direction ${arriving} iifname "${name}"`,
    `${match} ct direction ${leaving} oifname "${name}"`,
  ];
  const boundMatches: AcceptingPath["matches"] = (rule, set) =>
    matches(rule, set).flatMap((match) =>
      rule.hasInterfaces ? rule.interfaces.flatMap((name) => through(match, name)) : match,
    );
  const path = { skips: [], undecided: "return", comment: () => "rules" };
  const exempt = alwaysAccept.flatMap((entry) =>
    entryMatches(entry, [kind.client === "saddr" ? "caller" : "dialled"], (traffic, family) =>
      kind.matches(traffic, family, "always accept"),
    ),
  );
  const candidates = rules
    .filter(({ rule }) => rule.hasInterfaces)
    .flatMap(({ rule, sets }) =>
      sets.flatMap((set) =>
        matches(rule, set).map((match) => joinRule(kind.only?.(rule) ?? "", match)),
      ),
    );
  return [
    ...acceptingChains({
      ...path,
      name: open,
      rules: rules.filter(({ rule }) => !rule.hasInterfaces),
      matches,
    }),
    ...acceptingChains({
      ...path,
      name: bound,
      rules: rules.filter(({ rule }) => rule.hasInterfaces || rule.action !== RuleAction.ALLOW),
      matches: boundMatches,
    }),
    // The kernel validates a chain once for each rule that leads to it, so the matches here only return.
    regularChain(select, [
      `${BOUND.match} return comment "rules"`,
      ...kind.skips,
      ...candidates.map((match) => `${match} return comment "rules"`),
      accept(""),
    ]),
    regularChain(kind.name, [
      jump("", select),
      jump(BOUND.match, bound),
      ...[...new Set(exempt)].map(accept),
      jump("", open),
      jump("", EXEMPT_CHAIN.name),
      jump("", bound),
      goto("", DENIED_CHAIN.name),
    ]),
  ];
}

/**
 * Returns the chains that find the packets of inbound connections. The server's packets are checked in
 * postrouting, because `oifname` in the output hook does not follow a later change of the route.
 */
function baseChains({ hasGuests = false }: CompileOptions, skips: readonly string[]): Chain[] {
  const [original, reply] = ["ct direction original", "ct direction reply"];
  const forGuests = (...rules: readonly string[]) => (hasGuests ? rules : []);
  const input = baseChain("interfaces_input", { hook: "input", priority: "filter + 5" }, [
    accept('iif "lo"'),
    ...skips,
    ...forGuests(accept(TO_SERVICE.match)),
    ...FROM_SERVER_PORTS.map((ports) => goto(`${reply} ${ports}`, REVERSED.name)),
    goto(`${original} ct status dnat`, REDIRECTED.name),
    goto(original, DIALLED.name),
  ]);
  const serviceCalls = baseChain(
    "interfaces_after_ipvs",
    { hook: "input", priority: AFTER_IPVS + 5 },
    [goto(`${TO_SERVICE.match} iif != "lo" ${original}`, REDIRECTED.name)],
  );
  const forward = baseChain("interfaces_forward", { hook: "forward", priority: "filter + 5" }, [
    ...skips,
    goto(`${original} ${ADDRESSED_HERE}`, DIALLED.name),
  ]);
  // A server can go on sending from an IPv6 address that has gone with its tunnel.
  const fromHost = [BOUND.match, "fib saddr type local"];
  const postrouting = baseChain(
    "interfaces_postrouting",
    { hook: "postrouting", priority: "filter + 5" },
    [
      accept('oif "lo"'),
      ...skips,
      // Only the label shows that a Service's backend is this host.
      ...forGuests(
        goto(`${TO_SERVICE.match} ${BOUND.match} ${reply}`, REDIRECTED.name),
        accept(TO_SERVICE.match),
      ),
      goto(`${reply} ct status dnat fib saddr type local`, REDIRECTED.name),
      goto(`${reply} ${ADDRESSED_HERE}`, DIALLED.name),
      accept(ADDRESSED_HERE),
      ...fromHost.map((match) => goto(`${reply} ${match}`, DIALLED.name)),
      ...FROM_SERVER_PORTS.flatMap((ports) =>
        fromHost.map((match) => goto(`${original} ${ports} ${match}`, REVERSED.name)),
      ),
    ],
  );
  return [input, ...(hasGuests ? [serviceCalls] : []), forward, postrouting];
}

function accept(match: string): string {
  return joinRule(match, 'accept comment "rules"');
}

function goto(match: string, chain: string): string {
  return joinRule(match, `goto ${chain} comment "rules"`);
}

function jump(match: string, chain: string): string {
  return joinRule(match, `jump ${chain} comment "rules"`);
}
