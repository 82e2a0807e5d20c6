/**
 * A grant is what `ringwall allow` stores: the ordinary ruleset `grant.<id>`, and `grant.<id>.out` if the
 * caller needs an outbound rule. All its rules expire. Unlike other ordinary rulesets, it denies nothing.
 */
import { authoredRules } from "../authored-rules.ts";
import type { RulesetSpec } from "../model.ts";

/** Selects one workload by its id. A workload has this label only while a grant names it. */
export const WORKLOAD_LABEL = "ringwall/workload";

const GRANT_NAME = /^grant\.([0-9a-f]{8})(?:\.out)?$/;

/** Returns the id of the grant to which a ruleset belongs, if there is one. */
export function grantIdOf(spec: RulesetSpec): string | undefined {
  const id = spec.tier === undefined ? GRANT_NAME.exec(spec.name)?.[1] : undefined;
  if (id === undefined) return undefined;
  const rules = authoredRules(spec);
  return rules.length > 0 && rules.every(({ rule }) => rule.expires !== undefined) ? id : undefined;
}

/** Returns the ids of the workloads that a ruleset names through `WORKLOAD_LABEL`. */
export function workloadsNamedBy(spec: RulesetSpec): string[] {
  const peers = authoredRules(spec).flatMap(({ rule }) => rule.peers);
  return [spec.scope, ...peers.map(({ workloads }) => workloads)].flatMap(
    (selector) => selector?.[WORKLOAD_LABEL] ?? [],
  );
}
