import { authoredRules } from "../authored-rules.ts";
import { documentPath } from "../documents/document.ts";
import type { Configuration, RulesetSpec } from "../model.ts";

/**
 * The documents that decide who may make a change: those in force before and after it, and those
 * that can come into force later, when an overlay is deleted or a commit is rolled back.
 */
export interface DocumentVersions {
  /** One path can have a different document in each of them. */
  readonly configurations: readonly Configuration[];
  /** `configurations` without the one that a proposed change results in. */
  readonly existing: readonly Configuration[];
  /** The paths of the files whose bytes are lost. */
  readonly lost: ReadonlySet<string>;
  /** The paths of the files that are not valid documents. */
  readonly invalid: ReadonlySet<string>;
}

/** A document that an author may not change. */
export interface Restriction {
  readonly path: string;
  /** Completes the sentence "You may not change …". */
  readonly reason: string;
}

/** Returns every version of every ruleset, once each. */
export function rulesetsOf({ configurations }: DocumentVersions): RulesetSpec[] {
  return [...new Set(configurations.flatMap(({ rulesets }) => rulesets))];
}

/**
 * Returns the paths of the services and address groups that a ruleset names. Disabled rules count
 * too, because they can be enabled again unchanged.
 */
export function definitionPaths(spec: RulesetSpec): string[] {
  return authoredRules(spec).flatMap(({ rule: { services = [], peers } }) => [
    ...services.map((name) => documentPath("Service", name)),
    ...peers.flatMap(({ addressGroup: name }) =>
      name === undefined ? [] : [documentPath("AddressGroup", name)],
    ),
  ]);
}
