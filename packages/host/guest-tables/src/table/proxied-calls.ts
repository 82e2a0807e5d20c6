/**
 * Applies a container's inbound rules to the calls that docker-proxy takes for it. The proxy connects
 * again as the host, so only the leg between the caller and the proxy shows who calls.
 */
import { hash } from "node:crypto";
import { tieredPath, typedLoadGuard } from "@ringwall/host-table";
import {
  ADDRESSED_HERE,
  baseChain,
  type Chain,
  familyOf,
  formatTerms,
  GUEST_HOOKS,
  joinRule,
  LEFT_TO_GUEST,
  type Rule,
  TO_RESOLVER,
  typedChain,
} from "@ringwall/nftables";
import { appliesTo, bodyRules } from "@ringwall/rendered/decide";
import { Protocol, parseProtocol, RuleAction, RuleDirection } from "@ringwall/wire";
import type { GuestTable } from "../guest-backend.ts";
import type { GuestBody } from "../guest-body.ts";
import { guestRules } from "./body-rules.ts";
import { passLoopback } from "./fixed-chains.ts";
import { type EnginePort, proxyMatches } from "./published-ports.ts";
import type { MatchedSets } from "./shared-sets.ts";

/** The chain that drops a call to docker-proxy. */
export const PROXY_DENIED_CHAIN = "proxied";

/** A translated call was not dialled at this port, and an untracked one has no known caller. */
const DIALLED = "ct status & dnat == 0";
const HASH_LENGTH = 24;

/** The enforced ports at which a container's rules decide the calls to docker-proxy. */
export interface ProxiedCalls {
  readonly open: readonly EnginePort[];
  /** The ports of containers without a policy, whose calls must be dropped. */
  readonly closed: readonly EnginePort[];
  /** The rules that let a call to an `open` port go on to the host's table, and from there to `chains`. */
  readonly admissions: readonly string[];
  readonly chains: readonly Chain[];
}

/** `enforced` has one entry for each address of a container. */
export function proxiedCalls(
  { bindings, engine }: GuestTable,
  enforced: readonly EnginePort[],
  sets: MatchedSets,
): ProxiedCalls {
  const closed: EnginePort[] = [];
  const ruled: (EnginePort & PortRules)[] = [];
  const sockets = Map.groupBy(enforced, (each) => proxyMatches([each]).join());
  for (const entries of sockets.values()) {
    const addresses = entries.map(({ address }) => address);
    const [body, ...others] = new Set(addresses.map((each) => bindings.get(each)?.rules));
    const [port] = entries;
    if (port === undefined || typeof body !== "object" || others.length > 0)
      closed.push(...entries);
    else ruled.push({ ...port, ...portRules(body, port, addresses, sets) });
  }
  const groups = [...Map.groupBy(ruled, ({ entry }) => entry)];
  const dispatch = (end: "callee" | "replier") =>
    groups.flatMap(([entry, ports]) =>
      proxyMatches(ports, end).map(
        (match) => `${DIALLED} ${match} goto ${entry} comment "published"`,
      ),
    );
  // Without a current list, the container may be gone, and another program may have its port.
  const actions = [
    ...(engine?.isOutdated ? [] : [`${ADDRESSED_HERE} ${LEFT_TO_GUEST.set}`]),
    "accept",
  ];
  const resolver = `${TO_RESOLVER.match} accept comment "resolver"`;
  return {
    open: ruled,
    closed,
    admissions: proxyMatches(ruled).flatMap((match) =>
      actions.map((action) => `${DIALLED} ${match} ${action} comment "published"`),
    ),
    chains: [
      ...groups.flatMap(([, [first]]) => first?.chains ?? []),
      baseChain("proxy_input", GUEST_HOOKS.proxy_input, [
        passLoopback("iif"),
        'ct direction reply accept comment "reply"',
        resolver,
        ...dispatch("callee"),
        // An update has removed the port since this packet got its label.
        `ct status & (dnat | confirmed) == 0 ${LEFT_TO_GUEST.match} goto ${PROXY_DENIED_CHAIN} comment "not published"`,
      ]),
      // Otherwise a quarantined container could go on sending through the proxy.
      baseChain("proxy_output", GUEST_HOOKS.proxy_output, [
        'ct direction original accept comment "no reply"',
        passLoopback("oif"),
        resolver,
        ...dispatch("replier"),
      ]),
    ],
  };
}

/** The chains of the rules that cover one port. They are named after their content. */
interface PortRules {
  readonly entry: string;
  readonly chains: readonly Chain[];
}

/** The packets have the host's port, so the rules are chosen here, and the kernel matches only their peers. */
function portRules(
  body: GuestBody,
  { protocol: name, port }: EnginePort,
  addresses: readonly string[],
  sets: MatchedSets,
): PortRules {
  const protocol = parseProtocol(name) ?? Protocol.ANY;
  const traffic = { direction: RuleDirection.INBOUND, protocol, port };
  const covering = new Set(
    bodyRules(body.policy).flatMap((rule) => (appliesTo(rule, traffic) ? rule.id : [])),
  );
  const matched = [...guestRules(body).values()]
    .filter(({ rule }) => covering.has(rule.id))
    .map(({ rule, setKey }) => ({
      rule,
      peers: (sets.byKey.get(setKey)?.parts ?? []).flatMap(({ family, name }) =>
        rule.times.map((time) =>
          joinRule(`ct original ${family} saddr @${name}`, formatTerms(time)),
        ),
      ),
    }));
  const content = matched.map(({ rule, peers }) => [rule.tier, rule.action, rule.id, peers]);
  const digest = hash("sha256", JSON.stringify([addresses, content]));
  const entry = `proxied_${digest.slice(0, HASH_LENGTH)}`;
  const deny = { kind: "goto", chain: PROXY_DENIED_CHAIN } as const;
  const hasDenyOrPass = matched.some(({ rule }) => rule.action !== RuleAction.ALLOW);
  const builder = tieredPath({ rules: entry, denied: PROXY_DENIED_CHAIN }, [
    ...addresses.map(
      (own): Rule => ({
        terms: [
          { kind: "text", text: `ct original ${familyOf(own)} saddr ${own}` },
          { kind: "accept" },
        ],
        comment: "the guest itself",
      }),
    ),
    ...(hasDenyOrPass ? typedLoadGuard(deny) : []),
  ]);
  for (const { rule, peers } of matched) peers.forEach(builder.begin(rule, 0, PROXY_DENIED_CHAIN));
  const chains = builder
    .chains([{ terms: [deny], comment: "no rule" }])
    .map(({ name, rules }) => typedChain(name, rules));
  return { entry, chains };
}
