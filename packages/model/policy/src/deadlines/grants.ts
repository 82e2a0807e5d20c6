/**
 * A grant is what `ringwall allow` stores: the ordinary ruleset `grant.<id>`, and `grant.<id>.out` if the
 * caller needs an outbound rule. All its rules expire. Unlike other ordinary rulesets, it denies nothing.
 */
import { memoize } from "@ringwall/wire";
import { authoredRules } from "../authored-rules.ts";
import { documentPath } from "../documents/document.ts";
import type { Configuration, RulesetSpec } from "../model.ts";
import { expiringRulesOf } from "./deadline.ts";

/** Selects one workload by its id. A workload has this label only while a grant names it. */
export const WORKLOAD_LABEL = "ringwall/workload";

const GRANT_NAME = /^grant\.([0-9a-f]{8})(?:\.out)?$/;

const PATH_START = "policy/ruleset/grant.";

/** One ruleset of a grant. */
export interface GrantRuleset {
  readonly id: string;
  readonly spec: RulesetSpec;
  /** When its last rule ends. */
  readonly expiresUnixS: number;
}

/** Leaves out `WORKLOAD_LABEL`. Without it, the result is `labels` itself. */
export function withoutGrantLabel(
  labels: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  if (!(WORKLOAD_LABEL in labels)) return labels;
  const { [WORKLOAD_LABEL]: _, ...others } = labels;
  return others;
}

/** Returns the names of a grant's rulesets. */
export function grantNames(id: string): { readonly inbound: string; readonly outbound: string } {
  return { inbound: `grant.${id}`, outbound: `grant.${id}.out` };
}

/** True for the path of a ruleset that is named like a grant's. Only its content makes it one. */
export function isGrantPath(path: string): boolean {
  return path.startsWith(PATH_START) && GRANT_NAME.test(path.split("/")[2] ?? "");
}

/** Returns the rulesets of all grants by their paths, whether or not they have ended. */
export const grantsByPath = memoize(
  ({ rulesets }: Configuration): ReadonlyMap<string, GrantRuleset> =>
    new Map(
      rulesets.flatMap((spec) => {
        const id = grantIdOf(spec);
        if (id === undefined) return [];
        const expiresUnixS = expiringRulesOf(spec).at(-1)?.expiresUnixS ?? 0;
        return [[documentPath("Ruleset", spec.name), { id, spec, expiresUnixS }] as const];
      }),
    ),
);

/** Returns the paths of the grants that `after` has and `before` lacks, or that last longer in it. */
export function lengthenedGrants(before: Configuration, after: Configuration): string[] {
  const former = grantsByPath(before);
  return [...grantsByPath(after)]
    .filter(([path, { expiresUnixS }]) => expiresUnixS > (former.get(path)?.expiresUnixS ?? 0))
    .map(([path]) => path);
}

/** True if a change of `paths` only makes, changes or ends grants. */
export function isOnlyGrants(
  paths: readonly string[],
  sides: readonly [before: Configuration, after: Configuration],
): boolean {
  if (paths.length === 0 || !paths.every(isGrantPath)) return false;
  const isOrdinary = (spec: RulesetSpec) =>
    GRANT_NAME.test(spec.name) &&
    grantIdOf(spec) === undefined &&
    paths.includes(documentPath("Ruleset", spec.name));
  return !sides.some(({ rulesets }) => rulesets.some(isOrdinary));
}

/** Returns the id of the grant to which a ruleset belongs, if there is one. */
export function grantIdOf(spec: RulesetSpec): string | undefined {
  const id = spec.tier === undefined ? GRANT_NAME.exec(spec.name)?.[1] : undefined;
  if (id === undefined) return undefined;
  const rules = authoredRules(spec);
  return rules.length > 0 && rules.every(({ rule }) => rule.expires !== undefined) ? id : undefined;
}

/** Returns the ids of the workloads that a ruleset names through `WORKLOAD_LABEL`. */
export function workloadsNamedBy(spec: RulesetSpec): string[] {
  const ids = [...(spec.scope[WORKLOAD_LABEL] ?? [])];
  for (const { rule } of authoredRules(spec))
    for (const { workloads } of rule.peers) ids.push(...(workloads?.[WORKLOAD_LABEL] ?? []));
  return ids;
}
