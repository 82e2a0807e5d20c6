/**
 * A receiver cannot tell a masqueraded guest from its host, so the guest's host applies the denials that name
 * the guest. See ADR 44.
 */
import { containsCidr, isIpv6, prefixMatcher } from "@ringwall/addresses";
import { matches } from "@ringwall/labels";
import {
  compareRules,
  decideOne,
  distinctPortRanges,
  distinctProtocols,
  quarantineRole,
} from "@ringwall/rendered/decide";
import { Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { CLOSED_IN, type CompileContext, type PolicyRule } from "./compile-ruleset.ts";
import { peerPrefixes } from "./except.ts";
import { isMachineGuest } from "./locality.ts";
import type { PeerSpec, WorkloadSpec } from "./model.ts";
import { ALL_PORTS, type PortSpan } from "./ports.ts";

type Labels = WorkloadSpec["labels"];

/** A guest that other hosts see as its host. The labels are the effective ones. */
export interface MaskedSender {
  readonly labels: Labels;
  readonly hostLabels: Labels | undefined;
  readonly addresses: readonly string[];
}

/** Some traffic to one receiver. `Protocol.ANY` stands for all that no other entry covers. */
export interface DeniedTraffic {
  /** Undefined for an exception from the entry for `Protocol.ANY`. */
  readonly rule: PolicyRule | undefined;
  readonly protocol: Protocol;
  /** Empty means every port. */
  readonly ports: readonly PortSpan[];
}

/** True if a guest's host applies its receivers' denials. A stopped container must have them when it starts. */
export function mayBeMasqueraded(guest: WorkloadSpec, host: WorkloadSpec | undefined): boolean {
  if (!isMachineGuest(guest)) return false;
  const { local, container, addresses } = guest;
  if (local !== undefined || (container !== undefined && addresses.length === 0)) return true;
  return host?.privateSubnets !== undefined && addresses.some(prefixMatcher(host.privateSubnets));
}

/** True for an inbound deny with a selector. A quarantined guest has rules of its own. */
export function namesWorkloads(rule: PolicyRule): boolean {
  return (
    rule.direction === RuleDirection.INBOUND &&
    rule.action === RuleAction.DENY &&
    quarantineRole(rule) === undefined &&
    rule.peers.some(({ workloads }) => workloads !== undefined)
  );
}

/** Returns those of a receiver's rules that decide whether a denial is reached, in evaluation order. */
export function rulesUpToDenials(rules: readonly PolicyRule[]): PolicyRule[] {
  const isClosed = rules.includes(CLOSED_IN);
  const reachable = rules
    .filter(({ direction }) => direction === RuleDirection.INBOUND)
    .filter(({ tier }) => tier < CLOSED_IN.tier || (tier > CLOSED_IN.tier && !isClosed))
    .sort(compareRules);
  return reachable.slice(0, reachable.findLastIndex(namesWorkloads) + 1);
}

/**
 * Returns those of `rulesUpToDenials` that match a guest in one IP version. A deny matches through a selector
 * that does not match the host too, because the receiver itself applies that one, with the exceptions that
 * were written for the host. Other rules match the guest's own labels and addresses.
 */
export function rulesForSender(
  rules: readonly PolicyRule[],
  { labels, hostLabels, addresses }: MaskedSender,
  version: 4 | 6,
  groups: CompileContext["addressGroups"],
): PolicyRule[] {
  const own = addresses.filter((address) => isIpv6(address) === (version === 6));
  const sources = own.length > 0 ? own : [version === 4 ? "0.0.0.0/0" : "::/0"];
  const names = ({ workloads }: PeerSpec) =>
    workloads !== undefined &&
    matches(workloads, labels) &&
    !(hostLabels && matches(workloads, hostLabels));
  const includes = (peer: PeerSpec) =>
    peer.workloads === undefined
      ? peerPrefixes(peer, groups).some((cidr) => sources.some((each) => containsCidr(cidr, each)))
      : matches(peer.workloads, labels);
  return rules.filter((rule) =>
    rule.action === RuleAction.DENY
      ? namesWorkloads(rule) && rule.peers.some(names)
      : rule.peers.some(includes),
  );
}

/** Returns the one of `rulesForSender` that denies a port. The sender cannot know the interface of arrival. */
export function denialAt(
  rules: readonly PolicyRule[],
  protocol: Protocol,
  port: number,
): PolicyRule | undefined {
  const traffic = { direction: RuleDirection.INBOUND, protocol, port };
  const unlimited = rules.map((rule) => (rule.interfaces ? withoutInterfaces(rule) : rule));
  const { rule } = decideOne(unlimited, traffic, () => true);
  return rule?.action === RuleAction.DENY ? rule : undefined;
}

/** Returns all that `rulesForSender` deny. */
export function deniedTraffic(rules: readonly PolicyRule[]): DeniedTraffic[] {
  const rest = denialAt(rules, Protocol.ANY, 0);
  return distinctProtocols(rules).flatMap((protocol): DeniedTraffic[] => {
    if (protocol === Protocol.ANY) return rest ? [{ rule: rest, protocol, ports: [] }] : [];
    const spans = new Map<PolicyRule | undefined, PortSpan[]>();
    for (const { start, end } of distinctPortRanges(rules, protocol)) {
      const rule = denialAt(rules, protocol, start);
      if (rule === rest) continue;
      const own = spans.get(rule) ?? [];
      spans.set(rule, own);
      const joined = own.at(-1)?.end === start - 1 ? own.pop() : undefined;
      own.push({ start: joined?.start ?? start, end });
    }
    return Array.from(spans, ([rule, ports]) => {
      const isAll = ports[0]?.start === ALL_PORTS.start && ports[0].end === ALL_PORTS.end;
      return { rule, protocol, ports: isAll ? [] : ports };
    });
  });
}

function withoutInterfaces({ interfaces: _, ...rule }: PolicyRule): PolicyRule {
  return rule;
}
