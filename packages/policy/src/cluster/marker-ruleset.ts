import { markerIds, type NewPodDecision } from "@ringwall/rendered/decide";
import type { Configuration, RulesetSpec } from "../model.ts";
import { NODE_LABEL } from "./labels.ts";

/** No authored ruleset and no ruleset of a cluster starts with a colon. */
export const MARKER_RULESET = ":new-pods";

/**
 * Adds the ruleset that puts a decision into every node's policy. It changes no verdict. If
 * `previous` is an earlier result with the same decision, that ruleset stays the same object.
 */
export function withNewPodDecision(
  configuration: Configuration,
  decision: NewPodDecision,
  previous?: Configuration,
): Configuration {
  const ids = markerIds(decision);
  if (ids.length === 0) return configuration;
  const known = previous?.rulesets.at(-1);
  const isSame =
    known?.name === MARKER_RULESET &&
    known.rules?.length === ids.length &&
    known.rules.every(({ id }, at) => id === ids[at]);
  const markers = isSame ? known : markerRuleset(ids);
  return { ...configuration, rulesets: configuration.rulesets.concat(markers) };
}

function markerRuleset(ids: readonly string[]): RulesetSpec {
  const rules = ids.map((id) => ({ id, peers: [], entries: [{ protocol: "tcp" }] }));
  return { name: MARKER_RULESET, scope: { [NODE_LABEL]: ["true"] }, rules };
}
