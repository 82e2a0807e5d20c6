/** The changes to a tree that add, replace or lift quarantines. */
import { authoredRules, type RuleList } from "../authored-rules.ts";
import { pathOf } from "../documents/document.ts";
import { rulesetText } from "../documents/ruleset-text.ts";
import type { UnitEdit } from "../inventory/edit-unit.ts";
import type { Configuration, RuleSpec, RulesetSpec } from "../model.ts";
import { authoredRuleId } from "../rule-id.ts";
import {
  enforceUntilRelease,
  FORENSICS_LABEL,
  isEnforcedUntilRelease,
  QUARANTINE_LABEL,
  releaseEdit,
} from "./labels.ts";
import { findQuarantines, type Quarantine, quarantineKey, quarantineRulesets } from "./rulesets.ts";

const RULESET_HEADER = "# Written by `ringwall quarantine`. Lift it with --release.\n";

/** Tells a unit that a quarantine created from one that an operator left empty to hide another. */
export const QUARANTINE_UNIT_HEADER = "# Created by `ringwall quarantine`.\n";

/** The quarantines that a commit changes. */
export interface QuarantineChange {
  /** New quarantines, and replacements of existing ones. */
  readonly added: readonly Quarantine[];
  readonly released: readonly string[];
  /** True for a workload that needs its quarantine to enforce it. */
  readonly isUnenforced: (workload: string) => boolean;
}

/** The documents that a change writes, removes and edits. */
export interface QuarantineEdits {
  readonly rulesets: readonly { readonly path: string; readonly text: string }[];
  /** The paths of the rulesets to remove. */
  readonly obsolete: ReadonlySet<string>;
  /** Edits of the workloads' own inventory units, in order. */
  readonly units: readonly (readonly [workload: string, edit: UnitEdit])[];
  /** Released workloads that only their quarantine had enforced. */
  readonly unenforced: readonly string[];
}

/** Returns the edits that apply a change to a configuration. */
export function quarantineEdits(
  configuration: Configuration,
  { added, released, isUnenforced }: QuarantineChange,
): QuarantineEdits {
  const touched = new Set([...added.map(({ workload }) => workload), ...released]);
  const existing = findQuarantines(configuration);
  const replaced = existing.filter(({ workload }) => touched.has(workload));
  const remaining = [...existing.filter(({ workload }) => !touched.has(workload)), ...added];

  const rulesets = withFreeRuleIds(added.flatMap(quarantineRulesets), configuration.rulesets).map(
    (spec) => ({
      path: rulesetPath(spec),
      text: RULESET_HEADER + rulesetText([spec], { form: "long" }),
    }),
  );
  const obsolete = new Set(replaced.flatMap((each) => each.rulesets.map(rulesetPath)));
  for (const { path } of rulesets) obsolete.delete(path);

  const units: [string, UnitEdit][] = [];
  const specOf = (id: string) => configuration.inventory.find(({ workload }) => workload === id);
  for (const { workload: id } of added) {
    units.push([id, { labels: { [QUARANTINE_LABEL]: quarantineKey(id) } }]);
    if (isUnenforced(id)) units.push([id, enforceUntilRelease(specOf(id))]);
  }
  const unenforced: string[] = [];
  for (const id of released) {
    const spec = specOf(id);
    if (spec === undefined) continue;
    units.push([id, releaseEdit(spec)]);
    if (isEnforcedUntilRelease(spec)) unenforced.push(id);
  }
  const forensics = new Set(remaining.flatMap(({ allowedWorkloads }) => allowedWorkloads));
  for (const id of new Set([...added, ...replaced].flatMap((each) => each.allowedWorkloads))) {
    if (forensics.has(id)) units.push([id, { labels: { [FORENSICS_LABEL]: quarantineKey(id) } }]);
    else if (specOf(id) !== undefined) units.push([id, { removeLabels: [FORENSICS_LABEL] }]);
  }
  return { rulesets, obsolete, units, unenforced };
}

/**
 * Gives a free id to each rule whose derived id another ruleset uses. Derived ids are predictable,
 * so an author could otherwise block a quarantine by taking one in advance.
 */
export function withFreeRuleIds(
  specs: readonly RulesetSpec[],
  live: readonly RulesetSpec[],
): RulesetSpec[] {
  const replaced = new Set(specs.map(({ name }) => name));
  const taken = new Set(
    live
      .filter(({ name }) => !replaced.has(name))
      .flatMap((spec) => authoredRules(spec))
      .flatMap(({ rule }) => rule.id?.toLowerCase() ?? []),
  );
  return specs.map((spec) => {
    const free = (rules: readonly RuleSpec[], list: RuleList) =>
      rules.map((rule) => {
        const derived = authoredRuleId(spec.name, rule, list);
        let id = derived;
        // No ruleset's name has a space, so no other rule derives these ids.
        while (taken.has(id)) id = authoredRuleId(`${spec.name} ${id}`, rule, list);
        return id === derived ? rule : { ...rule, id };
      });
    return {
      ...spec,
      ...(spec.rules && { rules: free(spec.rules, "rules") }),
      ...(spec.outbound && { outbound: free(spec.outbound, "outbound") }),
    };
  });
}

function rulesetPath(spec: RulesetSpec): string {
  return pathOf({ kind: "Ruleset", spec });
}
