import { formatSelector } from "@ringwall/labels";
import type { PeerSpec, RuleSpec, RulesetSpec } from "../model.ts";

/**
 * Returns a ruleset as a plain object to be written as YAML or JSON. Selectors become text, because
 * the map form cannot express `!=` or `*`.
 */
export function rulesetDocument(spec: RulesetSpec): Record<string, unknown> {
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

function ruleFields(rule: RuleSpec): object {
  return { ...rule, peers: rule.peers.map(peerFields) };
}

function peerFields(peer: PeerSpec): object {
  return peer.workloads === undefined
    ? peer
    : { ...peer, workloads: formatSelector(peer.workloads) };
}
