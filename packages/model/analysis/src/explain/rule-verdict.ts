/** Compares one authored rule with a connection, and reports which of its parts do not match. */

import { formatSelector, matches } from "@ringwall/labels";
import {
  type AuthoredRule,
  authoredQuarantineRole,
  authoredRuleId,
  type EffectiveWorkload,
  type EntrySpec,
  grantIdOf,
  matchesNothing,
  type PeerSpec,
  type PortSpan,
  portsOfEntries,
  type RuleSpec,
  type RulesetSpec,
} from "@ringwall/policy";
import { ruleId, withQuarantineRole } from "@ringwall/rendered";
import { GRANT_PREFIX } from "@ringwall/rendered/decide";
import {
  formatIcmpTypes,
  icmpTypesOfPorts,
  Protocol,
  parseProtocol,
  protocolHasPorts,
  protocolName,
} from "@ringwall/wire";
import { EMPTY } from "../connections/bit-set.ts";
import { matchesCondition } from "../connections/conditions.ts";
import type { HostExemptions } from "../connections/exemption-rules.ts";
import { deadlinePhrase, ruleDeadline } from "../deadlines/rule-deadline.ts";
import { podsText, policyRuleName, policyTitle } from "../network-policies/ruleset-policy.ts";
import type { Detail, Miss, MissedCheck, RuleVerdict } from "./explanation.ts";
import { throughText } from "./phrases.ts";
import type { RemoteAddresses } from "./remote-addresses.ts";

/** A connection as one of its ends sees it. */
export interface EndQuery extends Detail {
  /** The workload whose rules are evaluated. */
  readonly local: EffectiveWorkload;
  readonly remote: RemoteAddresses;
  /** The name of the other end in messages. */
  readonly remoteName: string;
  /** The interface of an inbound connection, or `ANY_PATTERN`. Undefined if no rule can match it. */
  readonly interface: string | undefined;
  readonly services: ReadonlyMap<string, readonly EntrySpec[]>;
  readonly protocol: Protocol;
  /** The port, or the ICMP types as ports. An entry matches if it covers any of them. */
  readonly spans: readonly PortSpan[];
  /** What the host passes without a rule, if that counts. */
  readonly exemptions?: HostExemptions | undefined;
  /** Set if this end sees another port than the connection's. */
  readonly dialledPort?: number;
}

/** Cost of each mismatch when ranking rules. The further from the rule's intent, the higher. */
const WEIGHTS: Readonly<Record<MissedCheck, number>> = {
  ended: 8,
  interface: 9,
  disabled: 10,
  port: 11,
  protocol: 12,
  peer: 13,
  scope: 14,
  direction: 40,
};

/** The least distance of a rule whose scope does not match. */
export const OUT_OF_SCOPE_DISTANCE: number = WEIGHTS.scope;

/** Returns how far a rule is from matching. 0 means that it matches. */
export function distance({ misses }: RuleVerdict): number {
  return misses.reduce((sum, { check }) => sum + WEIGHTS[check], 0);
}

/** Evaluates one rule by itself, without regard to the rules before it. */
export function ruleVerdict(
  query: EndQuery,
  ruleset: RulesetSpec,
  { rule, list, position }: AuthoredRule,
): RuleVerdict {
  const { local, remote } = query;
  const { action = "allow" } = rule;
  const policy = policyTitle(ruleset);
  const podsOf = ({ workloads }: PeerSpec) =>
    policy && workloads ? podsText(workloads) : undefined;
  const misses: Miss[] = [];
  if (ruleset.enabled === false) {
    misses.push({ check: "disabled", reason: "its ruleset is disabled" });
  } else if (rule.enabled === false) {
    misses.push({ check: "disabled", reason: "it is disabled" });
  }
  const deadline = ruleDeadline(rule);
  if (deadline.hasEnded) misses.push({ check: "ended", reason: `it ${deadlinePhrase(deadline)}` });
  const listed = list === "rules" ? "inbound" : "outbound";
  if ((rule.direction ?? listed).trim().toLowerCase() !== listed) {
    misses.push({ check: "direction", reason: `its direction is ${rule.direction}` });
  }
  if (!matches(ruleset.scope, local.labels)) {
    const { id } = local.workload;
    const reason = policy
      ? `it selects ${podsText(ruleset.scope)}, and not ${id}`
      : `its scope ${formatSelector(ruleset.scope)} does not match the labels of ${id}`;
    misses.push({ check: "scope", reason });
  }
  const found = rule.peers
    .map((peer) => ({ peer, ...remote.match(peer, action !== "allow") }))
    .filter(({ bits }) => bits !== EMPTY);
  if (found.length === 0) {
    const wanted = rule.peers.map((peer) => podsOf(peer) ?? peerText(peer)).join("; ") || "none";
    const reason = `${query.remoteName} is not among its peers (${wanted})`;
    misses.push({ check: "peer", reason });
  }
  const { matching, protocol } = matchEntries(query, rule, misses);
  const { interfaces } = rule;
  if (interfaces !== undefined && !matchesCondition({ interfaces }, query.interface)) {
    const reason =
      local.workload.host === undefined
        ? `it allows traffic only${throughText(interfaces)}`
        : `it has interfaces, so it matches nothing for the guest ${local.workload.id}`;
    misses.push({ check: "interface", reason });
  }
  const domains = found.flatMap(({ domain }) => domain ?? []);
  const formerHolders = [...new Set(found.flatMap((each) => each.formerHolders))];
  const idPrefix = grantIdOf(ruleset) === undefined ? "" : GRANT_PREFIX;
  return {
    ruleset: ruleset.name,
    ...(list === "outbound" && { list }),
    position,
    ...(rule.name !== undefined && { name: rule.name }),
    ...(ruleset.tier !== undefined && { tier: ruleset.tier, action }),
    ...(protocol !== undefined && {
      renderedId: withQuarantineRole(
        ruleId(idPrefix + authoredRuleId(ruleset.name, rule, list), protocol),
        authoredQuarantineRole(ruleset, rule),
      ),
    }),
    ...deadline,
    peers: found.map(({ text }) => text),
    entries: matching,
    ...(interfaces && { interfaces }),
    ...(domains.length > 0 && { domains }),
    covers: [...new Set(found.flatMap(({ bits }) => remote.textsOf(bits)))],
    ...(formerHolders.length > 0 && { formerHolders }),
    ...(policy && {
      policy: {
        rule: `${policy} ${policyRuleName(rule)}`.trimEnd(),
        peers: found.map(({ peer, text }) => podsOf(peer) ?? text),
      },
    }),
    misses,
  };
}

function peerText({ workloads, addressGroup, cidr, domain, except = [] }: PeerSpec): string {
  if (domain !== undefined) return `domain ${domain}`;
  if (workloads !== undefined) return `workloads ${formatSelector(workloads)}`;
  const whole = addressGroup === undefined ? `${cidr}` : `address group ${addressGroup}`;
  return except.length === 0 ? whole : `${whole} except ${except.join(", ")}`;
}

/**
 * Returns the rule's entries that match the protocol and port, and the protocol of the rendered rule
 * that they belong to. Records a miss if no entry matches.
 */
function matchEntries(
  { services, protocol, spans }: EndQuery,
  rule: RuleSpec,
  misses: Miss[],
): { matching: string[]; protocol: Protocol | undefined } {
  const named = [
    ...(rule.services ?? []).flatMap((name) =>
      (services.get(name) ?? []).map((entry) => ({ text: `service ${name}`, entry })),
    ),
    ...(rule.entries ?? []).map((entry) => ({ text: entryText(entry), entry })),
  ].map((each) => ({ ...each, protocol: parseProtocol(each.entry.protocol) }));
  const ours = named.filter((each) => each.protocol === protocol || each.protocol === Protocol.ANY);
  const matching = ours.filter(
    ({ entry }) => !matchesNothing(entry, rule.action) && coversAny(entry, spans),
  );
  if (ours.length === 0) {
    const all = [...new Set(named.map(({ entry }) => entry.protocol.trim().toLowerCase()))];
    const reason = `it allows ${all.join(", ") || "no protocol"}, not ${protocolName(protocol)}`;
    misses.push({ check: "protocol", reason });
  } else if (matching.length === 0) {
    const isIcmp = protocol === Protocol.ICMP;
    const allowed = ours.flatMap(({ entry }) => (isIcmp ? entry.types : entry.ports) ?? []);
    const asked = isIcmp ? typesText(spans) : spans[0]?.start;
    const noun = isIcmp ? "type" : "port";
    const reason =
      allowed.length === 0
        ? `its list of ${noun}s is empty, so it allows none`
        : `it allows ${noun} ${allowed.join(", ")}, not ${asked}`;
    misses.push({ check: "port", reason });
  }
  return {
    matching: [...new Set(matching.map(({ text }) => text))],
    protocol: (matching[0] ?? ours[0])?.protocol,
  };
}

function typesText(spans: readonly PortSpan[]): string {
  const texts = formatIcmpTypes(icmpTypesOfPorts(spans));
  return texts.length > 2 ? "those of this IP version" : texts.join(", ");
}

function coversAny(entry: EntrySpec, spans: readonly PortSpan[]): boolean {
  return portsOfEntries([entry]).some(
    ({ ports }) =>
      ports.length === 0 ||
      ports.some(({ start, end }) => spans.some((span) => start <= span.end && span.start <= end)),
  );
}

function entryText({ protocol, ports = [], types = [] }: EntrySpec): string {
  const name = protocol.trim().toLowerCase();
  const parsed = parseProtocol(name) ?? Protocol.UNSPECIFIED;
  if (types.length > 0) return `${name} ${types.join(", ")}`;
  if (parsed === Protocol.ANY) return "any protocol";
  if (parsed !== Protocol.ICMP && !protocolHasPorts(parsed)) return protocolName(parsed);
  return `${name} ${ports.length === 0 ? "every port" : ports.join(", ")}`;
}
