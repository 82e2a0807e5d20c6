import { hash } from "node:crypto";
import {
  type AdmittedProjects,
  markerIds,
  type NewPodDecision,
  projectMarkerIds,
} from "@ringwall/rendered/decide";
import type { Configuration, RuleSpec, RulesetSpec } from "../model.ts";
import { NODE_LABEL } from "./labels.ts";

/** No authored ruleset and no ruleset of a cluster starts with a colon. */
const MARKER_RULESET = ":new-pods";
const PROJECTS_RULESET = ":containers";

/** True for a ruleset that holds only markers, and so closes nothing. */
export function isMarkerRuleset({ name }: RulesetSpec): boolean {
  return name === MARKER_RULESET || name.startsWith(PROJECTS_RULESET);
}

/**
 * Returns the ruleset with the markers of a host's container projects. Its name follows from its
 * content. Its scope is empty, because the engine assigns it to hosts one by one.
 */
export function projectsRuleset(projects: AdmittedProjects): RulesetSpec {
  const ids = projectMarkerIds(projects).sort();
  const name = `${PROJECTS_RULESET} ${hash("sha256", ids.join(), "hex")}`;
  return { name, scope: {}, rules: markerRules(ids) };
}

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
  return { name: MARKER_RULESET, scope: { [NODE_LABEL]: ["true"] }, rules: markerRules(ids) };
}

function markerRules(ids: readonly string[]): RuleSpec[] {
  return ids.map((id) => ({ id, peers: [], entries: [{ protocol: "tcp" }] }));
}
