import { formatSelector } from "@ringwall/labels";
import type { PeerSpec, RuleSpec, RulesetSpec } from "../model.ts";
import { peerAsText } from "./short-peers.ts";
import { entriesAsPorts } from "./short-ports.ts";

/** `short` has peers as text and the key `ports`. `long` has maps and `entries`. */
export type RuleForm = "short" | "long";

/**
 * Returns a ruleset as a plain object to be written as YAML or JSON. Selectors become text, because
 * the map form cannot express `!=` or `*`.
 */
export function rulesetDocument(
  spec: RulesetSpec,
  form: RuleForm = "long",
): Record<string, unknown> {
  const ruleFields = form === "short" ? shortRuleFields : longRuleFields;
  const { name, description, enabled, tier, priority, scope, rules, outbound } = spec;
  const fields = {
    kind: "Ruleset",
    name,
    description,
    enabled,
    tier,
    priority,
    scope: formatSelector(scope),
    rules: rules?.map(ruleFields),
    outbound: outbound?.map(ruleFields),
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

function shortRuleFields(rule: RuleSpec): object {
  const { entries, ...rest } = rule;
  const ports = entriesAsPorts(entries ?? []);
  const peers = rule.peers.map((peer) => peerAsText(peer) ?? peerFields(peer));
  return ports === undefined ? { ...rule, peers } : { ...rest, peers, ports };
}

function longRuleFields(rule: RuleSpec): object {
  return { ...rule, peers: rule.peers.map(peerFields) };
}

function peerFields(peer: PeerSpec): object {
  return peer.workloads === undefined
    ? peer
    : { ...peer, workloads: formatSelector(peer.workloads) };
}
