import { markerIds, type NewPodDecision } from "@ringwall/rendered/decide";
import type { Configuration, RulesetSpec } from "../model.ts";
import { NODE_LABEL } from "./labels.ts";

/** No authored ruleset and no ruleset of a cluster starts with a colon. */
export const MARKER_RULESET = ":new-pods";

/** Adds the ruleset that puts a decision into every node's policy. It changes no verdict. */
export function withNewPodDecision(
  configuration: Configuration,
  decision: NewPodDecision,
): Configuration {
  const rules = markerIds(decision).map((id) => ({
    id,
    peers: [],
    entries: [{ protocol: "tcp" }],
  }));
  if (rules.length === 0) return configuration;
  const markers: RulesetSpec = { name: MARKER_RULESET, scope: { [NODE_LABEL]: ["true"] }, rules };
  return { ...configuration, rulesets: [...configuration.rulesets, markers] };
}
