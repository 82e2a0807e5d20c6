/** Writes rulesets and their rules in the terms of Kubernetes, which reverses the registrar's translation. */
import { podIdentity } from "@ringwall/kubernetes/labels";
import { formatSelector, type SelectorTerm, selectorTerms } from "@ringwall/labels";
import {
  type EntrySpec,
  isClusterRuleset,
  NAMESPACE_LABEL,
  type PeerSpec,
  type RuleList,
  type RuleSpec,
  type RulesetSpec,
  type SelectorSpec,
} from "@ringwall/policy";
import type { LabelSelector } from "./applications.ts";
import type { PolicyPeer, PolicyPort, PolicyRule } from "./policy-rules.ts";
import type { NetworkPolicy } from "./suggest-network-policies.ts";

const OPERATORS = {
  in: "In",
  "not-in": "NotIn",
  present: "Exists",
  absent: "DoesNotExist",
} as const;
const PROTOCOLS = ["TCP", "UDP", "SCTP"] as const;

/** Returns the title of the cluster's policy that a ruleset stands for, such as `NetworkPolicy shop/db`. */
export function policyTitle(ruleset: RulesetSpec): string | undefined {
  const { description = "" } = ruleset;
  return isClusterRuleset(ruleset) && /^\w*NetworkPolicy \S+$/.test(description)
    ? description
    : undefined;
}

/** Returns the place of a translated rule in its policy, such as `ingress[0]`. Empty if it has none. */
export function policyRuleName({ name = "" }: RuleSpec): string {
  const [, direction, index] = /^(ingress|egress)-(\d+)/.exec(name) ?? [];
  return direction === undefined ? "" : `${direction}[${index}]`;
}

/** Describes a translated selector, such as `the pods with app=web in shop`. */
export function podsText(selector: SelectorSpec): string {
  const own = Object.entries(selector).filter(([key]) => isOwnKey(key.replace(/[!?]$/, "")));
  const labels = own.length === 0 ? "" : ` with ${formatSelector(Object.fromEntries(own))}`;
  const [inside, outside] = [selector[NAMESPACE_LABEL], selector[`${NAMESPACE_LABEL}!`]];
  const others = outside === undefined ? "in any namespace" : `outside ${outside.join(", ")}`;
  return `the pods${labels} ${inside === undefined ? others : `in ${inside.join(", ")}`}`;
}

/** Returns a ruleset for the pods of one namespace as a NetworkPolicy. Undefined if none can say the same. */
export function toNetworkPolicy(ruleset: RulesetSpec, name: string): NetworkPolicy | undefined {
  const namespace = namespaceOf(ruleset.scope);
  const convert = (list: RuleList) =>
    ruleset[list]?.map((rule) => toPolicyRule(ruleset, list, rule));
  const [ingress, egress] = [convert("rules"), convert("outbound")];
  if (namespace === undefined || !isComplete(ingress ?? []) || !isComplete(egress ?? []))
    return undefined;
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name, namespace },
    spec: {
      podSelector: podSelectorOf(ruleset.scope),
      policyTypes: [...(ingress ? ["Ingress"] : []), ...(egress ? ["Egress"] : [])],
      ...(ingress && isComplete(ingress) && { ingress }),
      ...(egress && isComplete(egress) && { egress }),
    },
  };
}

/** Returns an allow rule as one of a NetworkPolicy. Undefined if that cannot name its peers or its protocol. */
export function toPolicyRule(
  { scope, tier }: RulesetSpec,
  list: RuleList,
  rule: RuleSpec,
): PolicyRule | undefined {
  const peers = rule.peers.map((peer) => toPeer(peer, namespaceOf(scope)));
  const { entries = [] } = rule;
  const isEveryPort = entries.some(({ protocol }) => protocol === "any");
  const ports = isEveryPort ? [] : entries.flatMap(toPorts);
  // A NetworkPolicy has no deadline, and would allow forever.
  if (rule.expires !== undefined) return undefined;
  if (tier !== undefined || rule.interfaces || !isComplete(peers) || !isComplete(ports))
    return undefined;
  const isEveryPeer = ["0.0.0.0/0", "::/0"].every((all) =>
    rule.peers.some(({ cidr, except }) => cidr === all && !except),
  );
  return {
    ...(!isEveryPeer && { [list === "rules" ? "from" : "to"]: peers }),
    ...(!isEveryPort && { ports }),
  };
}

function toPeer(
  { workloads, cidr, except }: PeerSpec,
  home: string | undefined,
): PolicyPeer | undefined {
  if (cidr !== undefined) return { ipBlock: { cidr, ...(except && { except }) } };
  if (workloads === undefined) return undefined;
  const namespaces = selectorTerms(workloads).filter(({ key }) => key === NAMESPACE_LABEL);
  if (namespaces.length === 0) return undefined;
  const podSelector = podSelectorOf(workloads);
  if (home !== undefined && namespaceOf(workloads) === home) return { podSelector };
  const byName = namespaces
    .filter(({ operator }) => operator !== "present")
    .map((term) => ({ ...term, key: "kubernetes.io/metadata.name" }));
  return { namespaceSelector: toSelector(byName), podSelector };
}

function toPorts({ protocol: name, ports }: EntrySpec): (PolicyPort | undefined)[] {
  const protocol = PROTOCOLS.find((each) => each === `${name}`.toUpperCase());
  if (protocol === undefined) return [undefined];
  if (ports === undefined) return [{ protocol }];
  return ports.map((text) => {
    const [port = 0, endPort] = `${text}`.split("-").map(Number);
    return { protocol, port, ...(endPort !== undefined && { endPort }) };
  });
}

function namespaceOf(selector: SelectorSpec): string | undefined {
  const [namespace, second] = selector[NAMESPACE_LABEL] ?? [];
  return second === undefined ? namespace : undefined;
}

function podSelectorOf(selector: SelectorSpec): LabelSelector {
  return toSelector(selectorTerms(selector).filter(({ key }) => isOwnKey(key)));
}

/** False for the keys that the registrar derives, such as those for a namespace or a named port. */
function isOwnKey(key: string): boolean {
  return Object.hasOwn(
    podIdentity({ [key]: "value", [NAMESPACE_LABEL]: "any" })?.labels ?? {},
    key,
  );
}

function toSelector(terms: readonly SelectorTerm[]): LabelSelector {
  const isPlain = ({ operator, values }: SelectorTerm) => operator === "in" && values.length === 1;
  const labels = terms.filter(isPlain).map(({ key, values: [value = ""] }) => [key, value]);
  const matchExpressions = terms
    .filter((term) => !isPlain(term))
    .map(({ key, operator, values }) => ({
      key,
      operator: OPERATORS[operator],
      ...(values.length > 0 && { values }),
    }));
  return {
    ...(labels.length > 0 && { matchLabels: Object.fromEntries(labels) }),
    ...(matchExpressions.length > 0 && { matchExpressions }),
  };
}

function isComplete<Item>(items: readonly (Item | undefined)[]): items is readonly Item[] {
  return !items.includes(undefined);
}
