/** Builds the rulesets of one policy. */
import { packetCidr } from "@ringwall/addresses";
import { isLabelValue, LABEL_BYTES_MAX } from "@ringwall/labels";
import {
  containsCidr,
  type EntrySpec,
  LIMITS,
  type PeerSpec,
  type RuleSpec,
  type RulesetSpec,
} from "@ringwall/policy";
import type { ContainerPort, Pod } from "../workloads/pod.ts";
import { digestOf, portLabel } from "../workloads/pod-labels.ts";
import type { ClusterIndex, Depend } from "./cluster-index.ts";
import { EVERY_ADDRESS, type IpBlock, type Peer, type PodSelection } from "./read-peers.ts";
import type { Policy, Rule } from "./read-policy.ts";

/** What the translation of one policy needs besides the policy. */
export interface PolicyContext {
  /** The name of the main ruleset, before it is shortened. */
  readonly name: string;
  readonly description: string;
  readonly cluster: ClusterIndex;
  readonly depend: Depend;
  /** Namespaces in which port names are not resolved. */
  readonly unresolved?: ReadonlySet<string>;
}

const EVERY_POD: PodSelection = { namespaces: [], pods: [] };

/** Keeps the following rules at their positions, by which tiered rulesets are interleaved. */
const PLACEHOLDER: RuleSpec = {
  description: "keeps the positions of the following rules",
  enabled: false,
  action: "deny",
  peers: [{ cidr: "0.0.0.0/32" }],
  entries: [{ protocol: "any" }],
};

/**
 * Returns a policy's main ruleset, and one more for each number that a port name in its ingress
 * rules has on the selected pods. The result is empty if the policy can select no pod.
 */
export function policyRulesets(policy: Policy, context: PolicyContext): RulesetSpec[] {
  const { subject, ingress, egress, rank } = policy;
  const ports = resolveNames(ingress ?? [], () => podsOf(subject, context), context);
  const keepsPositions = rank !== undefined && ports.length > 0;
  const inbound = (entriesOf: (rule: Rule) => EntrySpec[]): RuleSpec[] => {
    const specs = (ingress ?? []).map((rule, index) => {
      const entries = entriesOf(rule);
      const peers =
        entries.length > 0 ? rule.peers.flatMap((peer) => peerSpecs(peer, context)) : [];
      return ruleSpec(`ingress-${index}`, rule, peers, entries);
    });
    return specs
      .slice(0, specs.findLastIndex((spec) => spec !== undefined) + 1)
      .flatMap(
        (spec, index) =>
          spec ?? (keepsPositions ? { name: `ingress-${index}`, ...PLACEHOLDER } : []),
      );
  };
  const rulesets = (
    suffix: string,
    selection: PodSelection,
    lists: Pick<RulesetSpec, "rules" | "outbound">,
  ): RulesetSpec[] =>
    context.cluster.selectors(selection, context.depend).map((scope, index) => ({
      name: rulesetName(`${context.name}${suffix}${index > 0 ? "_by-digest" : ""}`),
      description: context.description,
      ...rank,
      scope,
      ...lists,
    }));
  if (ingress === undefined && egress === undefined) return [];
  return [
    ...rulesets("", subject, {
      ...(ingress && { rules: inbound(numberedEntries) }),
      ...(egress && { outbound: egress.flatMap((rule, at) => outboundRules(rule, at, context)) }),
    }),
    ...ports.flatMap((port) =>
      rulesets(`_${portText(port)}`, withPort(subject, port), {
        rules: inbound((rule) => (namesPort(rule, port) ? [entryOf(port)] : [])),
      }),
    ),
  ];
}

/** Returns a rule for the port numbers, and one for each number that a port name has. */
function outboundRules(rule: Rule, index: number, context: PolicyContext): RuleSpec[] {
  const name = `egress-${index}`;
  const entries = numberedEntries(rule);
  const peers = entries.length > 0 ? rule.peers.flatMap((peer) => peerSpecs(peer, context)) : [];
  const named = resolveNames([rule], () => destinationsOf(rule, context), context).map((port) =>
    ruleSpec(`${name}_${portText(port)}`, rule, peersWithPort(rule, port, context), [
      entryOf(port),
    ]),
  );
  const [domains = [], ...moreDomains] = domainPeerLists(rule);
  return [
    ruleSpec(name, rule, [...peers, ...domains], entries),
    ...moreDomains.map((more, at) => ruleSpec(`${name}_domains-${at + 2}`, rule, more, entries)),
    ...named,
  ].flatMap((spec) => spec ?? []);
}

/** Splits a rule's domains, because Kubernetes allows more of them than one rule of a ruleset. */
function domainPeerLists({ domains = [] }: Rule): PeerSpec[][] {
  const size = LIMITS.domainsPerRule;
  return Array.from({ length: Math.ceil(domains.length / size) }, (_, at) =>
    domains.slice(at * size, (at + 1) * size).map((domain) => ({ domain })),
  );
}

function destinationsOf({ peers }: Rule, context: PolicyContext): Pod[] {
  return peers.flatMap((peer) => podsOf("cidr" in peer ? EVERY_POD : peer, context));
}

/** Returns how many numbers the port names of a policy have in each namespace. */
export function countPortNumbers(policy: Policy, context: PolicyContext): Map<string, number> {
  const { subject, ingress = [], egress = [] } = policy;
  const numbers = new Map<string, Set<string>>();
  const add = (rule: Rule, pods: readonly Pod[]) => {
    for (const pod of pods) {
      for (const port of pod.ports.filter((each) => namesPort(rule, each))) {
        numbers.set(pod.namespace, (numbers.get(pod.namespace) ?? new Set()).add(portText(port)));
      }
    }
  };
  for (const rule of ingress.filter(hasPortName)) add(rule, podsOf(subject, context));
  for (const rule of egress.filter(hasPortName)) add(rule, destinationsOf(rule, context));
  return new Map([...numbers].map(([namespace, { size }]) => [namespace, size]));
}

/** True if a rule refers to a port by its name. */
export function hasPortName({ ports }: Rule): boolean {
  return ports.some((match) => "name" in match);
}

/** Narrows a rule's peers to the pods that declare a named port. */
function peersWithPort(rule: Rule, port: ContainerPort, context: PolicyContext): PeerSpec[] {
  const peers = rule.peers === EVERY_ADDRESS ? [EVERY_POD] : rule.peers;
  return peers.flatMap((peer): PeerSpec[] => {
    if (!("cidr" in peer)) return peerSpecs(withPort(peer, port), context);
    // A peer cannot combine a network with a selector, so list the addresses that are in both.
    context.depend("pod-addresses");
    const hosts = podsOf(withPort(EVERY_POD, port), context).flatMap((pod) => pod.ips);
    return [...new Set(hosts.map((address) => packetCidr(address)))]
      .filter((host) => isInBlock(peer, host))
      .sort()
      .map((cidr) => ({ cidr }));
  });
}

function isInBlock({ cidr, except }: IpBlock, prefix: string): boolean {
  return containsCidr(cidr, prefix) && !except.some((hole) => containsCidr(hole, prefix));
}

function peerSpecs(peer: Peer, { cluster, depend }: PolicyContext): PeerSpec[] {
  if (!("cidr" in peer)) return cluster.selectors(peer, depend).map((workloads) => ({ workloads }));
  const { cidr } = peer;
  if (!isInBlock(peer, cidr)) return [];
  const except = [...new Set(peer.except)].filter((hole) => containsCidr(cidr, hole));
  return [except.length > 0 ? { cidr, except } : { cidr }];
}

/** Returns undefined for a rule that matches nothing, which admission would refuse. */
function ruleSpec(
  name: string,
  { description, action }: Rule,
  peers: readonly PeerSpec[],
  entries: readonly EntrySpec[],
): RuleSpec | undefined {
  if (peers.length === 0) return undefined;
  return {
    name,
    ...(description !== "" && { description }),
    ...(action !== "allow" && { action }),
    peers,
    entries,
  };
}

/** Returns the distinct container ports of the pods that the rules refer to by name. */
function resolveNames(
  rules: readonly Rule[],
  listPods: () => readonly Pod[],
  { depend }: PolicyContext,
): ContainerPort[] {
  if (!rules.some(hasPortName)) return [];
  // Listing the pods records the namespaces that matter.
  depend("named-ports", []);
  const ports = listPods()
    .flatMap((pod) => pod.ports)
    .filter((port) => rules.some((rule) => namesPort(rule, port)));
  return [...new Map(ports.map((port) => [portText(port), port]))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, port]) => port);
}

function namesPort({ ports }: Rule, { name, protocol }: ContainerPort): boolean {
  return ports.some(
    (match) => "name" in match && match.name === name && (match.protocol ?? protocol) === protocol,
  );
}

function numberedEntries({ ports }: Rule): EntrySpec[] {
  return ports.flatMap((match) => ("name" in match ? [] : [match]));
}

function podsOf(selection: PodSelection, context: PolicyContext): Pod[] {
  const { cluster, depend, unresolved } = context;
  return cluster.pods(selection, depend).filter((pod) => !unresolved?.has(pod.namespace));
}

function withPort({ namespaces, pods }: PodSelection, port: ContainerPort): PodSelection {
  return {
    namespaces,
    pods: [...pods, { key: portLabel(port), operator: "In", values: ["true"] }],
  };
}

function entryOf({ protocol, port }: ContainerPort): EntrySpec {
  return { protocol, ports: [`${port}`] };
}

function portText({ name, protocol, port }: ContainerPort): string {
  return `${name}.${protocol}.${port}`;
}

/** Returns the name itself if it is valid, or else its beginning and a digest. */
function rulesetName(name: string): string {
  if (isLabelValue(name)) return name;
  const suffix = `_${digestOf(name).slice(0, 16)}`;
  return name.replace(/[^\w.-]/g, "-").slice(0, LABEL_BYTES_MAX - suffix.length) + suffix;
}
