/** Grants: the result of evaluating rules, as port ranges with the peers that are allowed. */
import { ALL_PORTS, type PortRange, type PortSpan } from "@ringwall/policy";
import { type DecisionRule, decide, distinctPortRanges } from "@ringwall/rendered/decide";
import { icmpPort, Protocol, type RuleDirection } from "@ringwall/wire";
import { type BitSet, EMPTY } from "./bit-set.ts";

/** A port range and the peers that are allowed on it. Grants in a list may overlap. */
export interface Grant extends PortRange {
  readonly peers: BitSet;
}

const LAST_ICMP_PORT = icmpPort(255, 6);

/** Returns one whole range for each protocol. `Protocol.ANY` stands for all that are not listed. */
export function wholeProtocols(protocols: readonly Protocol[]): PortRange[] {
  const except = protocols.filter((protocol) => protocol !== Protocol.ANY);
  return protocols.map((protocol) =>
    protocol === Protocol.ANY ? { protocol, ...ALL_PORTS, except } : { protocol, ...ALL_PORTS },
  );
}

/** Returns the ranges that a rule matches. `traffic` is the result of `wholeProtocols`. */
export function rangesOf(
  { protocol, ports }: DecisionRule,
  traffic: readonly PortRange[],
): readonly PortRange[] {
  if (protocol === Protocol.ANY) return traffic;
  if (ports.length === 0) return [{ protocol, ...ALL_PORTS }];
  // As in `distinctPortRanges`, the last ICMP type includes the unused ports above it.
  const endOf = ({ end }: PortSpan) =>
    protocol === Protocol.ICMP && end === LAST_ICMP_PORT ? ALL_PORTS.end : end;
  return ports.map((span) => ({ protocol, start: span.start, end: endOf(span) }));
}

/** Runs `decide` at every port boundary of `traffic`, and returns disjoint grants. */
export function decideGrants<Rule extends DecisionRule>(
  rules: readonly Rule[],
  direction: RuleDirection,
  traffic: readonly PortRange[],
  everyone: BitSet,
  peersOf: (rule: Rule) => BitSet,
): Grant[] {
  const allowedOn = (protocol: Protocol, port: number) =>
    decide(rules, { direction, protocol, port }, everyone, peersOf).allowed;
  const otherwise = allowedOn(Protocol.ANY, 0);
  const grants: Grant[] = [];
  for (const whole of traffic) {
    const { protocol } = whole;
    const own = protocol === Protocol.ANY ? [] : rules.filter((rule) => rule.protocol === protocol);
    for (const { start, end } of distinctPortRanges(own, protocol)) {
      const isNamed = own.some(
        ({ ports }) =>
          ports.length === 0 || ports.some((span) => span.start <= start && start <= span.end),
      );
      const peers = isNamed ? allowedOn(protocol, start) : otherwise;
      if (peers !== EMPTY) grants.push({ ...whole, start, end, peers });
    }
  }
  return grants;
}

/** Returns the connections that both lists allow. */
export function intersectGrants(some: readonly Grant[], others: readonly Grant[]): Grant[] {
  const grants: Grant[] = [];
  for (const one of some) {
    for (const other of others) {
      if (one.protocol !== other.protocol) continue;
      const start = Math.max(one.start, other.start);
      const end = Math.min(one.end, other.end);
      const peers = start <= end ? one.peers & other.peers : EMPTY;
      if (peers !== EMPTY) grants.push({ ...one, start, end, peers });
    }
  }
  return grants;
}

/** Returns the peers that `grants` allow on a port. */
export function allowedPeers(grants: readonly Grant[], protocol: Protocol, port: number): BitSet {
  let peers = EMPTY;
  for (const grant of grants) {
    if (grant.protocol === protocol && grant.start <= port && port <= grant.end) {
      peers |= grant.peers;
    }
  }
  return peers;
}

/** Returns the peers that are allowed on at least one port. */
export function allPeers(grants: readonly Grant[]): BitSet {
  return grants.reduce((set, { peers }) => set | peers, EMPTY);
}
