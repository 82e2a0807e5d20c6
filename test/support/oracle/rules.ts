import type { Configuration, EntrySpec, WorkloadSpec } from "@ringwall/policy";
import { RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { peerText, prefixesExcept } from "./addresses.ts";
import {
  type Authored,
  authoredOf,
  closes,
  type Direction,
  lapsedAddresses,
  type Member,
  namedPrefixes,
  selectedAddresses,
} from "./authored.ts";
import { markersOf } from "./containers.ts";
import { byBytes, selects } from "./inventory.ts";
import { domainText } from "./names.ts";
import { enumValueOf, nameOf, type Ports, portsOf, typesOf } from "./protocols.ts";
import { receiverRulesOf } from "./receiver-denials.ts";
import type { OracleRule } from "./rendered-rule.ts";
import { siteAround } from "./sites.ts";

const DIRECTIONS = { inbound: RuleDirection.INBOUND, outbound: RuleDirection.OUTBOUND };
const ACTIONS = { allow: RuleAction.ALLOW, deny: RuleAction.DENY, pass: RuleAction.PASS };
const TIERS = {
  admin: RuleTier.ADMIN,
  ordinary: RuleTier.ORDINARY,
  baseline: RuleTier.BASELINE,
  default: RuleTier.DEFAULT,
};

const EVERYBODY = ["0.0.0.0/0", "::/0"];

/** Returns a function that renders a workload's rules of both lists, sorted by id in byte order. */
export function rulesOf(
  configuration: Configuration,
  members: readonly Member[],
): (member: Member) => OracleRule[] {
  const common = rulesOnHost(configuration, members, undefined);
  const sites = new Map<string, typeof common>();
  return (member) => {
    const site = siteAround(member.workload, members);
    const rules = site
      ? (sites.get(site.id) ?? rulesOnHost(configuration, members, member.workload))
      : common;
    if (site) sites.set(site.id, rules);
    const denials = receiverRulesOf(configuration, members, member);
    return [...rules(member), ...denials].sort((a, b) => byBytes(a.id, b.id));
  };
}

/** Renders the rules of the workloads that share a host with `owner`. */
function rulesOnHost(
  configuration: Configuration,
  members: readonly Member[],
  owner: WorkloadSpec | undefined,
): (member: Member) => OracleRule[] {
  const peerLists = new Map<string, readonly string[]>();
  const rulesets = configuration.rulesets
    .filter(({ enabled }) => enabled !== false)
    .map((ruleset) => ({
      ruleset,
      rules: authoredOf(ruleset, configuration).flatMap((rule) => {
        const text = JSON.stringify([rule.action, rule.direction, rule.peers]);
        const peerCidrs = peerLists.get(text) ?? peersOf(rule, configuration, members, owner);
        peerLists.set(text, peerCidrs);
        return [...render(rule, peerCidrs), ...expiredPeers(rule, members)];
      }),
    }));
  return ({ labels, workload }) => {
    const own = rulesets.filter(({ ruleset }) => selects(ruleset.scope, labels));
    const rules = own.flatMap((each) => each.rules);
    const isClosed = (direction: Direction) =>
      own.some(({ ruleset }) => closes(ruleset, direction));
    const hasInboundBaseline = rules.some(
      ({ ordered }) => ordered?.direction === DIRECTIONS.inbound && ordered.tier >= TIERS.baseline,
    );
    if (isClosed("inbound") && hasInboundBaseline) rules.push(...closing("closed-in", "inbound"));
    if (isClosed("outbound")) rules.push(...closing("closed-out", "outbound"));
    for (const id of markersOf(workload, configuration, members)) rules.push(...marker(id));
    return rules;
  };
}

function marker(id: string): OracleRule[] {
  const rule = { id, order: 0, peers: [], entries: [{ protocol: "tcp" }] };
  return render({ ...rule, direction: "inbound", action: "allow", tier: "ordinary" }, []);
}

function expiredPeers(
  { id, action, peers, entries }: Authored,
  members: readonly Member[],
): OracleRule[] {
  if (action !== "allow" || entries.length === 0) return [];
  const texts = peers.flatMap((peer) => lapsedAddresses(peer, members)).map(peerText);
  if (texts.length === 0) return [];
  const peerCidrs = [...new Set(texts)].sort(byBytes);
  const ports = [{ start: 0, end: 0 }];
  return marker(`~expired:${id}`).map((rule) => ({
    ...rule,
    ports,
    peerCidrs,
    isExpiredPeers: true,
  }));
}

function closing(id: string, direction: Direction): OracleRule[] {
  const entries = [{ protocol: "any" }];
  return render(
    { id, direction, action: "deny", tier: "ordinary", order: 1, peers: [], entries },
    EVERYBODY,
  );
}

/** Renders one rule for each protocol of an authored rule. */
function render(rule: Authored, peerCidrs: readonly string[]): OracleRule[] {
  const interfaces = [...new Set(rule.interfaces)].sort(byBytes);
  const written = rule.peers.flatMap(({ domain }) => domain ?? []);
  const domains = [...new Set(written.map(domainText))].sort(byBytes);
  return Array.from(new Set(rule.entries.map(nameOf)), (name) => {
    const entries = rule.entries.filter((entry) => nameOf(entry) === name);
    const [icmpTypes, icmpv6Types] = [mergedTypes(entries, 4), mergedTypes(entries, 6)];
    const isPlain =
      rule.direction === "inbound" &&
      rule.tier === "ordinary" &&
      rule.action === "allow" &&
      interfaces.length === 0 &&
      !rule.expiresUnixS &&
      ["tcp", "udp", "icmp"].includes(name) &&
      icmpTypes.length + icmpv6Types.length === 0;
    const ordered = {
      direction: DIRECTIONS[rule.direction],
      action: ACTIONS[rule.action],
      tier: TIERS[rule.tier],
      order: rule.order,
      icmpTypes,
      icmpv6Types,
      interfaces,
      domains,
      expiresUnixS: rule.expiresUnixS ?? 0,
    };
    return {
      id: `${rule.id}/${name}`,
      protocol: enumValueOf(name),
      ports: mergedPorts(entries),
      peerCidrs,
      ordered: isPlain ? undefined : ordered,
      ...(rule.isQuarantine && { isQuarantine: true }),
    };
  });
}

function peersOf(
  rule: Authored,
  configuration: Configuration,
  members: readonly Member[],
  owner: WorkloadSpec | undefined,
): readonly string[] {
  const texts = rule.peers.flatMap((peer) => [
    ...namedPrefixes(peer, configuration).flatMap((cidr) =>
      prefixesExcept(cidr, peer.except ?? []),
    ),
    ...selectedAddresses(peer, rule, members, owner).map(peerText),
  ]);
  const bytes = Array.from(new Set(texts), (text) => Buffer.from(text));
  return bytes.sort(Buffer.compare).map(String);
}

/** Merges the port ranges of one protocol. An entry without ports means every port. */
function mergedPorts(entries: readonly EntrySpec[]): Ports[] {
  const lists = entries.map(portsOf);
  if (lists.includes(undefined)) return [];
  const sorted = lists
    .flatMap((list) => list ?? [])
    .sort((a, b) => a.start - b.start || a.end - b.end);
  return sorted.filter(
    ({ start, end }, at) => start !== sorted[at - 1]?.start || end !== sorted[at - 1]?.end,
  );
}

/** Merges the ICMP types of one family. An entry without types means every type. */
function mergedTypes(entries: readonly EntrySpec[], family: 4 | 6): number[] {
  const lists = entries.map((entry) => typesOf(entry, family));
  if (lists.includes(undefined)) return [];
  return [...new Set(lists.flatMap((list) => list ?? []))].sort((a, b) => a - b);
}
